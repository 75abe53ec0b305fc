package machine

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/tooling/setup"
)

// Login is a database's administrator. The zero Login is the usual one, without a password: postgres or root at the Unix socket.
type Login struct{ User, Password string }

func loginError(err error) error {
	return fmt.Errorf("can't log in as its administrator: %w\n"+
		"Name a superuser with --admin, and a file with its password with --password-file", err)
}

// installation makes the Plan of an installation.
type installation struct {
	Plan
	bundle  *setup.Bundle
	journal *journal
	login   Login
	// first says that nothing was installed here before.
	first bool
	// postponed describes what is left for Adopt.
	postponed []string
}

// Install checks this machine, and returns what installing a bundle would change. It touches nothing.
func Install(ctx context.Context, bundle *setup.Bundle, login Login) (*Plan, error) {
	if err := checkMachine(); err != nil {
		return nil, err
	}
	j, err := readJournal()
	if err != nil {
		return nil, err
	}

	in := &installation{bundle: bundle, journal: j, login: login, first: j.Machine.Name == ""}
	if in.checkBundle(); len(in.problems) > 0 {
		return in.checked()
	}
	j.Machine = bundle.Machine

	in.checkNetwork(ctx)
	in.program(ctx)
	for _, s := range bundle.Services {
		in.service(ctx, s)
	}
	for _, m := range bundle.Members {
		in.member(ctx, m)
	}
	for _, i := range bundle.Instances {
		in.instance(ctx, i)
	}
	in.adoption(ctx)

	if (files{journalFile: j.encode()}).differ() {
		save := Change{
			Text: "record the present state in " + stateDir + ", for pentad setup remove",
			do:   func(context.Context) error { return j.save() },
		}
		in.Changes = slices.Insert(in.Changes, 0, save)
	}
	return in.checked()
}

// checkBundle refuses a bundle that is for another machine, another estate or another time.
func (in *installation) checkBundle() {
	b, before := in.bundle, in.journal.Machine

	if probe, err := net.Listen("tcp", net.JoinHostPort(b.Address, "0")); err != nil {
		in.refuse("the bundle is for %s at %s, and this machine doesn't have that address: use this machine's own bundle, or correct the "+
			"address in the setup file", b.Name, b.Address)
	} else {
		_ = probe.Close()
	}

	if now := time.Now(); now.After(b.Expires) {
		in.refuse("the bundle's certificates expired on %s: run `pentad setup` again, and copy the new bundle here",
			b.Expires.Format(time.DateOnly))
	} else if from := validFrom(b); now.Before(from) {
		in.refuse("the bundle's certificates are valid from %s, and this machine's clock says %s: correct the clock",
			from.Format(time.DateTime), now.UTC().Format(time.DateTime))
	}

	switch {
	case in.first:
		for _, s := range b.Services {
			if config := s.Dir + "/" + s.Kind + ".yaml"; exists(config) {
				in.refuse("%s exists, and pentad setup didn't write it: use a machine that is in no other estate", config)
			}
		}
	case in.journal.Removing:
		in.refuse("a removal is unfinished: run `pentad setup remove` again first")
	case before.Estate != b.Estate || before.Name != b.Name:
		in.refuse("this machine is %s of another setup: use a bundle from the same directory as before, or run `pentad setup remove` first",
			before.Name)
	default:
		for _, part := range parts(before) {
			if !slices.Contains(parts(b.Machine), part) {
				in.refuse("the bundle lacks %s, which is installed here: use the newest bundle, or run `pentad setup remove` first", part)
			}
		}
	}
}

// validFrom returns the time from which all certificates of a bundle are valid.
func validFrom(b *setup.Bundle) (from time.Time) {
	for _, content := range b.Files {
		if chain, err := identity.ParseCertificates(content); err == nil && chain[0].NotBefore.After(from) {
			from = chain[0].NotBefore
		}
	}
	return from
}

// parts names what an installation has, for messages.
func parts(m setup.Machine) (all []string) {
	for _, s := range m.Services {
		all = append(all, "the "+s.Kind)
	}
	for _, member := range m.Members {
		if member.Number == 0 {
			all = append(all, "the database "+member.Database)
		} else {
			all = append(all, "the standby of "+member.Database)
		}
	}
	for _, i := range m.Instances {
		all = append(all, "the application "+i.Application+" with "+i.Unit)
	}
	return all
}
