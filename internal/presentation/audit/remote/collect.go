// Package remote reads the audit trail from all servers of an estate.
package remote

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/internal/foundation/audit"
	"pentad.dev/pentad/internal/foundation/audit/disk"
)

// patience limits the wait for one answer.
const patience = 10 * time.Second

func ask(ctx context.Context, server *client.Client, query url.Values) (*answers.Audit, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return server.Audit(ctx, query)
}

// Collect adds the files and the state of every server to v, which must already have the copies. It calls progress before each server.
// It fails only if no server answers.
func Collect(ctx context.Context, c *client.Client, v *audit.Verifier, progress func(server int)) error {
	var names, read []string
	var servers []*client.Client
	var errs []error
	for i := range c.Servers() {
		progress(i)
		about, err := ask(ctx, c.Only(i), url.Values{"last": {"0"}})
		if err != nil {
			errs = append(errs, err)
		}
		if err != nil || slices.Contains(names, about.Server) {
			continue
		}
		names, servers = append(names, about.Server), append(servers, c.Only(i))
		if about.CopyError != "" {
			v.Unknown("server %s can't copy records to its files: %s", about.Server, about.CopyError)
		}
		if err := collectFiles(ctx, c.Only(i), v.Source("the files of "+about.Server, audit.Files), about.Copied); err != nil {
			v.Unknown("the files of %s: %v", about.Server, err)
		}
	}
	if len(servers) == 0 {
		return errs[0]
	}
	// The leader answers this only with a quorum. So its state, read afterwards, has every record that was read so far.
	limited, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	members, leaderErr := c.Members(limited)
	for i, name := range names {
		if err := collectState(ctx, servers[i], v.Source("the state of "+name, audit.State)); err != nil {
			errs = append(errs, err)
		} else {
			read = append(read, name)
		}
	}
	for _, err := range errs {
		v.Unknown("%v", err)
	}
	if leaderErr != nil {
		v.Unknown("no leader says which servers exist, and where the trail ends: %v", leaderErr)
		return ctx.Err()
	}
	for _, m := range members.Members {
		if !slices.Contains(read, m.Name) {
			v.Unknown("server %s was not read: check that it runs, and that the kubeconfig has a context for it", m.Name)
		} else if m.Leader {
			v.Current = true
		}
	}
	return ctx.Err()
}

func collectFiles(ctx context.Context, server *client.Client, source *audit.Source, copied uint64) error {
	var first uint64
	for name := ""; ; {
		page, err := ask(ctx, server, url.Values{"afterFile": {name}})
		if err != nil {
			source.End(first, 0)
			return err
		}
		if page.File <= name {
			source.End(first, copied)
			return nil
		}
		if name == "" {
			first = disk.Start(page.File).Sequence
		}
		name = page.File
		for _, line := range page.Lines {
			source.Add(line)
		}
	}
}

func collectState(ctx context.Context, server *client.Client, source *audit.Source) error {
	defer source.End(0, 0)
	for after := uint64(0); ; after = source.Last {
		page, err := ask(ctx, server, url.Values{"after": {fmt.Sprint(after)}, "only": {"state"}})
		if err != nil {
			return err
		}
		if after > 0 && page.Oldest > after+1 {
			return errors.New(source.Name + " changes faster than it can be read: try again")
		}
		for _, line := range page.Lines {
			source.Add(line)
		}
		if !page.More {
			return nil
		}
		if source.Last <= after {
			return fmt.Errorf("%s can't be read beyond record %d", source.Name, after)
		}
	}
}

// Head returns a server's newest record as SEQUENCE:HASH, or else why it is unknown.
func Head(ctx context.Context, c *client.Client) (head, unknown string) {
	page, err := ask(ctx, c, url.Values{"last": {"0"}})
	switch {
	case err != nil:
		return "", err.Error()
	case page.Head == "":
		return "", "the trail is empty"
	}
	return page.Head, ""
}
