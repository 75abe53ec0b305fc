// Package keeperhost describes a machine that a simulation gives to a keeper in place of the real one.
package keeperhost

import (
	"context"
	"net"
	"syscall"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/fuse"
	"pentad.dev/pentad/unitization/permit"
)

// Host has what a keeper otherwise takes from the operating system. All fields but Left are required.
type Host struct {
	Identity *identity.Source
	Listener net.Listener
	Dial     func(ctx context.Context, address string) (net.Conn, error)
	Clock    permit.Clock

	Fuse Fuse
	// Left is what the previous keeper under the same fuse has left.
	Left fuse.State

	// Driver is the name of the driver in the Store, and Build creates it.
	Driver string
	Build  func(fence.Site) (fence.Database, error)
}

// Fuse runs the database's server, as a fuse.Parent does.
type Fuse interface {
	Set(deadline time.Time) error
	Disarm() error
	Start(argv []string, halt syscall.Signal) (<-chan fuse.Exit, error)
	Verify(context.Context) error
	Stop(context.Context, syscall.Signal) error
	PID() int
	Remember(fuse.Note)
}
