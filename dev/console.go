package dev

import (
	"context"
	"fmt"
	"sync"

	"pentad.dev/pentad/internal/presentation/console"
)

// ServeConsole serves the console with the operator's identity until stop is called. The link works once.
func (s *Site) ServeConsole() (link string, stop func(), err error) {
	api, err := s.Client(0)
	if err != nil {
		return "", nil, err
	}
	local, err := console.Listen(api, "127.0.0.1:0")
	if err != nil {
		return "", nil, fmt.Errorf("start the console: %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		defer api.Close()
		if err := local.Run(ctx); err != nil {
			fmt.Fprintf(s.cfg.Out, "%v. `pentad console` starts another one.\n", err)
		}
	})
	return local.Link(), func() { cancel(); running.Wait() }, nil
}
