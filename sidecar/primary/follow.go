package primary

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/keeper/link"
	"pentad.dev/pentad/xds-relay/members/memberspb"
)

const (
	// askEvery is how often the relay is asked for the members. They change only when an operator edits the Store.
	askEvery = 10 * time.Second
	// askAgain replaces askEvery while no members are known.
	askAgain = 500 * time.Millisecond
	// askLimit is how long a relay may take to answer.
	askLimit = 2 * time.Second
	// watchAgain is the pause after a keeper's stream has failed.
	watchAgain = 200 * time.Millisecond
	// maxMembers is the most members that a Store can have.
	maxMembers = 9
)

// follow keeps the members up to date, and watches the keeper of each, until ctx ends.
func (f *Forwarder) follow(ctx context.Context) {
	watches := map[member]func(){}
	defer func() {
		for stop := range maps.Values(watches) {
			stop()
		}
	}()
	var newest feed.Position
	for pause := time.Duration(0); ; {
		// Only this goroutine changes the members, but others write the choice.
		f.mu.Lock()
		members := f.choice.Members
		f.mu.Unlock()
		for _, m := range members {
			if watches[m] == nil {
				watches[m] = f.watch(ctx, m)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		answer, now, err := f.ask(ctx, &newest)
		if pause = f.askEvery; err != nil {
			if len(members) == 0 && !f.Addressless() {
				pause = min(pause, askAgain)
			}
			f.keepMembers(ctx, err)
			continue
		}
		var gone []member
		for m, stop := range watches {
			if !slices.Contains(now, m) {
				stop()
				delete(watches, m)
				gone = append(gone, m)
			}
		}
		f.update(func() {
			f.choice, f.shadow, f.unknown = f.choice.withMembers(answer.GetUid(), now), answer.GetShadow(), nil
			for _, m := range gone {
				delete(f.roles, m.Name)
				delete(f.silent, m.Name)
			}
		})
	}
}

// keepMembers records why the relay has sent no members.
func (f *Forwarder) keepMembers(ctx context.Context, err error) {
	f.update(func() {
		if ctx.Err() == nil && (f.unknown == nil || f.unknown.Error() != err.Error()) {
			f.log.Warn("can't get the store's members from a relay", "known", len(f.choice.Members), "error", err)
		}
		f.unknown = err
	})
	if f.Addressless() && f.cfg.Changed != nil {
		f.cfg.Changed()
	}
}

// ask gets the members from the relay. It refuses an answer from an intent that is older than newest, and otherwise updates newest.
func (f *Forwarder) ask(ctx context.Context, newest *feed.Position) (_ *memberspb.GetResponse, members []member, err error) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	answer, err := memberspb.NewMembersClient(f.cfg.Relay()).Get(ctx, &memberspb.GetRequest{Store: f.cfg.Store.Name})
	if code := status.Code(err); code == codes.OK || code == codes.FailedPrecondition {
		f.addressless.Store(code == codes.FailedPrecondition)
	}
	if err != nil {
		return nil, nil, errors.New(status.Convert(err).Message())
	}
	position := feed.Position{Incarnation: answer.GetIncarnation(), Seq: answer.GetRevision()}
	if position.Before(*newest) {
		return nil, nil, errors.New("the relay has an older intent than the relay that answered before")
	}
	for _, m := range answer.GetMembers() {
		members = append(members, member{Name: m.GetName(), Address: m.GetAddress(), Keeper: m.GetKeeper()})
	}
	if err := checkMembers(members); err != nil {
		return nil, nil, fmt.Errorf("the relay's answer: %w", err)
	}
	*newest = position
	return answer, members, nil
}

func checkMembers(members []member) error {
	if len(members) == 0 || len(members) > maxMembers {
		return fmt.Errorf("members: has %d entries: must have 1 to %d", len(members), maxMembers)
	}
	for i, m := range members {
		err := errors.Join(process.Required("name", m.Name), process.Address("address", m.Address), process.Address("keeper", m.Keeper))
		if err == nil && slices.ContainsFunc(members[:i], func(other member) bool { return other.Name == m.Name }) {
			err = fmt.Errorf("name: %q is there twice", m.Name)
		}
		if err != nil {
			return fmt.Errorf("members[%d]: %w", i, err)
		}
	}
	return nil
}

// watch follows the role of a member. stop returns when the watch has ended.
func (f *Forwarder) watch(ctx context.Context, m member) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		client, err := link.Dial(link.ClientConfig{Store: f.cfg.Store.Name, Member: m.Name, Address: m.Keeper, Identity: f.cfg.Identity})
		if err != nil {
			f.failed(m, err)
			return
		}
		defer client.Close()
		for {
			err := client.WatchRole(ctx, func(role link.Role) { f.reported(m, role) })
			if ctx.Err() != nil {
				return
			}
			f.failed(m, err)
			select {
			case <-ctx.Done():
				return
			case <-time.After(watchAgain):
			}
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

func (f *Forwarder) reported(m member, role link.Role) {
	f.update(func() {
		if f.silent[m.Name] != nil {
			f.log.Info("a keeper answers again", "center", m.Name)
		}
		delete(f.silent, m.Name)
		f.roles[m.Name] = role
	})
}

func (f *Forwarder) failed(m member, err error) {
	f.update(func() {
		if f.silent[m.Name] == nil {
			f.log.Warn("a keeper doesn't answer", "center", m.Name, "error", err)
		}
		delete(f.roles, m.Name)
		f.silent[m.Name] = err
	})
}
