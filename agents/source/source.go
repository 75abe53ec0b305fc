package source

import (
	"context"
	"errors"

	"pentad.dev/pentad/federation/feed"
)

// ErrLost means that the registry does not answer, so its last content gets older. Adapters wrap it in the error that they pass to
// Problem. An error without it means that the registry answers, but its content can't be used.
var ErrLost = errors.New("the registry does not answer")

// Source reads one registry.
type Source interface {
	// Run reads the registry until ctx ends, and passes its content to out. It calls out from one goroutine at a time. If Run
	// returns before ctx ends, with or without an error, the agent reports that, keeps the last content in force, and calls Run
	// again after a pause.
	Run(ctx context.Context, out Sink) error
}

// Sink receives the content of a registry. After a call, the sink may keep the values of the changes, and nobody may modify them.
type Sink interface {
	// Replace sets the whole content: everything that is missing is removed. It must be the first call of each Run, and only after
	// the registry has answered completely: with the list of services, each service in it, and, with informers, the sync of each
	// handler. A source that knows only a part of the content, or nothing yet, must not call it. An empty set is a valid answer.
	Replace(whole []feed.Change) error
	// Apply changes the content. A change with a nil Value deletes a record. Before Replace, Apply fails with ErrNotAnswered.
	Apply(changes []feed.Change) error
	// Last returns the last content of the source's feed, from before this Run, or from an earlier process of the agent. If this
	// process has not written the feed yet, the records come from servers and from relays of the cluster. Last waits some seconds
	// for them, and returns an error if none answers. A source that stores nothing on disk uses them to continue: they say when
	// exports began, and which endpoints would be removed if they are missing in the next answer.
	Last(ctx context.Context) ([]*feed.Record, error)
	// Delivered returns a function that reports whether a server has everything that was delivered before this call.
	Delivered() func() bool
	// Problem reports what is wrong with the registry and what to do about it. Nil reports that reading works. The last content
	// stays in force.
	Problem(err error)
}
