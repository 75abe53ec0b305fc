package keeper

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"syscall"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/fuse"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/unitization/permit/stream"
)

const (
	// tick is the time between two points at which the model may crash.
	tick = 10 * time.Millisecond
	// orphanLife is how long the program of a step outlives its keeper.
	orphanLife = 300 * time.Millisecond
	// promotionLife is how long the server takes for a promotion whose keeper has died. The next keeper may begin a step before that.
	promotionLife = orphanLife + 15*time.Millisecond
)

var errDead = errors.New("the keeper is dead")

// machine is a model of one member's machine: its disk, its database, the fuse and the agent's permits. It runs in a synctest bubble. It
// checks the rules from the database's side, and shares no code with the core.
type machine struct {
	self        string
	holdsPermit bool
	// maintained and urgent go into the Tasks.
	maintained, urgent bool
	// others is what the driver sees at the other members.
	others fence.Sightings
	// stalled says that one of them is silent.
	stalled  bool
	broken   breakage
	resolved string
	// before is called at the start of each call of the driver. Its error fails the call.
	before func(context.Context, fence.Action, fence.Step) error
	// wrap returns a driver that extends the model's. It may be nil.
	wrap func(*life) fence.Database

	mu sync.Mutex
	// The disk.
	token    uint64
	payload  []byte
	journal  []byte
	diskFull bool
	locked   bool
	// A program of a dead keeper runs until orphanEnd. orphanLocks says that it has inherited the lock.
	orphanEnd   time.Time
	orphanLocks bool

	// The database.
	wasPrimary, open, damaged, empty bool
	epoch                            uint64
	source                           string
	// own is the number of writes that the other members lack. protects reports whether an order must not remove them.
	own      uint64
	protects func(fence.Order) bool
	// promoting says that the server will open without a further call.
	promoting bool
	// entitled says that an order may open the database.
	entitled bool
	// newest is the order of the last call. completed is the order whose last call has taken effect since the server's start.
	newest, completed *fence.Order
	calls             []string

	// The fuse. exit is nil while no server runs.
	exit     chan fuse.Exit
	starts   int
	deadline time.Time
	fires    *time.Timer
	byOrder  bool
	note     fuse.Note
	// expired says that the timer has ended the last server.
	expired bool

	// The agent. permitEnds has the end of the last permit for this member, by token.
	intent     fence.Order
	noPermits  bool
	permitEnds map[uint64]time.Time

	// The keeper dies at the point crashAt. Unless alone is set, the fuse and the server end with it.
	alone           bool
	points, crashAt int
	keeper          *life
	violation       string
}

// life is one process of the keeper, with the parts through which it reaches the machine.
type life struct {
	*machine
	member *member
	stop   func()
	// alive ends when the keeper dies, and with it the calls to the keeper.
	alive context.Context
	end   context.CancelFunc
	born  time.Time
	site  fence.Site
	// dead and step are guarded by the machine's lock. step is the running call, or nil.
	dead bool
	step *fence.Step
}

func (w *machine) violate(format string, args ...any) {
	if w.violation == "" {
		w.violation = fmt.Sprintf(format, args...)
	}
}

func (w *machine) with(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// boot starts a fuse and a keeper, after the previous ones have died.
func (w *machine) boot() {
	w.shutDown()
	w.startKeeper()
}

// replace kills the keeper alone, and starts the next one after a gap. A reload ends a keeper in the same way.
func (w *machine) replace(gap time.Duration) {
	w.with(w.keeper.die)
	w.keeper.stop()
	time.Sleep(gap)
	w.with(w.checkPermit)
	w.startKeeper()
}

// checkPermit requires that an order has opened the database for no longer than a permit for this member lasts.
func (w *machine) checkPermit() {
	if w.open && w.byOrder && w.holdsPermit && (w.deadline.IsZero() || time.Now().After(w.deadline)) {
		w.violate("the database is open without a fuse that fits its permit")
	}
}

func (w *machine) startKeeper() {
	l := &life{machine: w, born: time.Now()}
	l.alive, l.end = context.WithCancel(context.Background())
	log := slog.New(slog.DiscardHandler)
	p := parts{
		core: core{store: "orders", self: w.self, driver: "model", broken: w.broken}, lock: l.lock, journal: newJournal(l.writeJournal),
		permits: &permits{store: "orders", self: w.self, timer: lifeFuse{l}, clock: l, log: log, broken: w.broken, client: lifeAgent{l}, arrived: make(chan struct{}, 1)},
		fuse:    lifeFuse{l}, command: []string{"model"}, resolved: w.resolved, log: log, metrics: newMetrics(),
		build: func(site fence.Site) (fence.Database, error) {
			l.site = site
			if w.wrap != nil {
				return w.wrap(l), nil
			}
			return l, nil
		},
	}
	var err error
	w.with(func() {
		w.keeper = l
		p.remember, p.left = lifeFuse{l}.remember, fuse.State{Note: w.note, Deadline: w.deadline, Expired: w.expired && w.exit == nil}
		if w.exit != nil {
			p.left.Exit = w.exit
		}
		p.core.mark, err = decodeMark(w.payload)
	})
	if err == nil {
		l.member, err = newMember(p)
	}
	if err != nil {
		panic(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = l.member.run(ctx) })
	running.Go(func() {
		for ctx.Err() == nil {
			select {
			case <-ctx.Done():
			case <-time.After(stream.RenewEvery):
				lifeAgent{l}.Ask()
			}
		}
	})
	l.stop = func() {
		cancel()
		running.Wait()
	}
}

// shutDown kills the fuse and the keeper, and waits for the keeper's goroutines.
func (w *machine) shutDown() {
	if l := w.keeper; l != nil {
		w.with(func() {
			l.die()
			w.endFuse()
		})
		l.stop()
	}
}

func (l *life) die() {
	if l.dead {
		return
	}
	l.dead, l.locked = true, false
	l.end()
	if l.step != nil {
		l.orphanEnd, l.orphanLocks = time.Now().Add(orphanLife), l.step.Lock != nil
	}
	if l.exit == nil {
		return
	}
	l.exit <- fuse.Exit{Err: errDead} // this only ends the dead keeper's goroutine
	l.exit = make(chan fuse.Exit, 1)
	if l.step != nil && l.calls[len(l.calls)-1] == fence.Open.String() && !l.open {
		l.promoting = true
		time.AfterFunc(promotionLife, func() {
			l.with(func() {
				if l.promoting {
					l.promoting, l.open, l.byOrder, l.own, l.protects = false, true, true, 3, nil
					l.checkPermit()
				}
			})
		})
	}
}

func (w *machine) endFuse() {
	w.setFuse(time.Time{})
	w.endServer(fuse.Exit{Err: errDead})
	w.note, w.expired = fuse.Note{}, false
}

func (w *machine) endServer(how fuse.Exit) {
	if w.exit != nil {
		w.exit <- how
		w.expired = errors.Is(how.Err, fuse.ErrExpired)
	}
	w.exit, w.open, w.byOrder, w.promoting, w.completed = nil, false, false, false, nil
}

// act runs f under the lock, unless the keeper is dead.
func (l *life) act(f func() error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.dead {
		return errDead
	}
	return f()
}

// point lets the keeper die if its time has come. The caller holds the lock.
func (l *life) point() error {
	if l.points++; l.points != l.crashAt {
		return nil
	}
	if l.die(); !l.alone {
		l.endFuse()
		// Stray writes that are not on disk yet now count as made while no keeper ran: only the same order must keep them.
		if stored, _ := decodeMark(l.payload); l.protects != nil && stored.Done && !stored.Stray {
			protects := l.protects
			l.protects = func(o fence.Order) bool { return protects(o) && marked(o) == stored.Order }
		}
	}
	return errDead
}

// slowly runs f between two points. Each takes a tick, and the keeper may die at each.
func (l *life) slowly(f func() error) error {
	point := func() error {
		time.Sleep(tick)
		return l.act(l.point)
	}
	if err := point(); err != nil {
		return err
	}
	return errors.Join(l.act(f), point())
}

func (l *life) Now() permit.Instant { return permit.InstantAt(time.Since(l.born), time.Since(l.born)) }

func (l *life) writeJournal(data []byte) error {
	return l.act(func() error {
		if l.diskFull {
			return syscall.ENOSPC
		}
		l.journal = data
		return nil
	})
}

// lifeLock is the locked token file.
type lifeLock struct {
	*life
	closed bool
}

func (l *life) lock(ctx context.Context) (tokenLock, error) {
	for got := false; ctx.Err() == nil; time.Sleep(tick) {
		if err := l.act(func() error {
			got = !l.locked && !(l.orphanLocks && time.Now().Before(l.orphanEnd))
			l.locked = l.locked || got
			return nil
		}); err != nil {
			return nil, err
		}
		if got {
			return &lifeLock{life: l}, nil
		}
	}
	return nil, context.Cause(ctx)
}

func (l *lifeLock) Keep(token uint64, payload []byte) error {
	return l.slowly(func() error {
		l.token, l.payload = token, payload
		return nil
	})
}

func (l *lifeLock) File() *os.File { return os.Stdin }

func (l *lifeLock) Close() {
	_ = l.act(func() error {
		l.locked, l.closed = l.locked && l.closed, true
		return nil
	})
}

// lifeAgent grants permits from the intent.
type lifeAgent struct{ *life }

func (a lifeAgent) Ask() {
	granted := &permit.Permit{Asked: a.Now(), Holds: permit.Default}
	if a.act(func() error {
		if a.noPermits {
			return errors.New("the agent is cut off")
		}
		s := &permitpb.StorePermit{Store: "orders", Token: a.intent.Token}
		if a.intent.Action == fence.Open || a.intent.Action == fence.Unfence {
			s.Primary = a.intent.Member
		}
		if granted.Stores = append(granted.Stores, s); s.Primary == a.self {
			a.permitEnds[s.Token] = time.Now().Add(granted.Holds)
		}
		return nil
	}) == nil {
		a.member.permits.Granted(granted)
	}
}

func (a lifeAgent) Paths() (agent, relays *stream.ClientStatus) {
	return &stream.ClientStatus{Left: time.Second}, &stream.ClientStatus{Left: time.Second}
}

// lifeFuse runs the model's server.
type lifeFuse struct{ *life }

func (w *machine) setFuse(deadline time.Time) {
	if w.deadline = deadline; w.fires != nil {
		w.fires.Stop()
	}
	if deadline.IsZero() {
		return
	}
	w.fires = time.AfterFunc(time.Until(deadline)-fuse.Early, func() {
		w.with(func() {
			if w.deadline.Equal(deadline) {
				w.endServer(fuse.Exit{Err: fuse.ErrExpired})
			}
		})
	})
}

// remember has a point before and after the note.
func (f lifeFuse) remember(note fuse.Note) {
	_ = f.act(func() error {
		if err := f.point(); err != nil {
			return err
		}
		f.note = note
		return f.point()
	})
}

func (f lifeFuse) Set(deadline time.Time) error {
	return f.act(func() error {
		permitted := false
		for _, end := range f.permitEnds {
			permitted = permitted || !deadline.After(end)
		}
		if !permitted {
			f.violate("the fuse was set beyond the end of the permit")
		}
		f.setFuse(deadline)
		return nil
	})
}

func (f lifeFuse) Disarm() error {
	return f.act(func() error {
		if (f.open && f.byOrder || f.promoting) && f.holdsPermit {
			f.violate("the fuse was disarmed while the database was open")
		}
		f.setFuse(time.Time{})
		return nil
	})
}

func (f lifeFuse) Start([]string, syscall.Signal) (<-chan fuse.Exit, error) {
	exit := make(chan fuse.Exit, 1)
	return exit, f.act(func() error {
		if !f.deadline.IsZero() && time.Until(f.deadline) <= fuse.Early {
			return fuse.ErrExpired
		}
		if time.Now().Before(f.orphanEnd) {
			f.violate("the server started while a program of an earlier step ran")
		}
		f.exit = exit
		if f.starts++; f.damaged {
			time.AfterFunc(tick/2, func() {
				f.with(func() {
					if f.exit == exit {
						f.endServer(fuse.Exit{Err: errors.New("the data folder is damaged")})
					}
				})
			})
		}
		return nil
	})
}

func (f lifeFuse) Verify(context.Context) error { return nil }

func (f lifeFuse) Stop(context.Context, syscall.Signal) error {
	_ = f.act(func() error {
		f.endServer(fuse.Exit{Stopped: true})
		return nil
	})
	return nil
}

func (f lifeFuse) PID() (pid int) {
	f.with(func() {
		if f.exit != nil || f.dead { // a dead keeper has no reason to start a server
			pid = 4242
		}
	})
	return pid
}
