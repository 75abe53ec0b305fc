package trail

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/internal/foundation/audit"
	"pentad.dev/pentad/internal/foundation/audit/disk"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/internal/presentation/audit/remote"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/backoff"
)

const followEvery = 5 * time.Second

func newExport() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "export",
		Short: "Copy the trail, as one line of JSON for each record",
		Long:  "Print the records that the servers have, or append the new ones to a file. Keep the copy where the servers' admins can't change it.",
		Args:  cli.ExactArgs(),
	}
	path := cmd.Flags().String("file", "", "the `file` to create or continue (default: standard output)")
	follow := cmd.Flags().Bool("follow", false, "keep copying new records, also across outages and restores")
	cmd.RunE = cli.Call(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		reader := &remote.Reader{Client: c}
		if *path == "" {
			return export(cmd, reader, *follow, func(lines []string) error {
				_, err := fmt.Fprintln(cmd.OutOrStdout(), strings.Join(lines, "\n"))
				return err
			})
		}
		file, err := os.OpenFile(*path, os.O_CREATE|os.O_APPEND|os.O_RDWR, 0o600) // Windows needs read access for the lock
		if err != nil {
			return process.Usagef("--file: %w", err)
		}
		defer file.Close()
		if reader.Last, err = resume(file); err != nil {
			return process.Usagef("--file %s: %w", *path, err)
		}
		return export(cmd, reader, *follow, func(lines []string) error { return disk.Append(*path, lines) })
	})
	return cmd
}

// resume locks an export, removes an unfinished line, and returns the last record.
func resume(file *os.File) (audit.Record, error) {
	if err := system.TryLock(file); err != nil {
		return audit.Record{}, fmt.Errorf("another export may be writing it: %w", err)
	}
	info, err := file.Stat()
	if err != nil || info.Size() == 0 {
		return audit.Record{}, err
	}
	last, size, err := disk.Last(file.Name())
	switch {
	case err != nil:
	case last.Sequence == 0:
		err = errors.New("it is not an export: name another file")
	case size < info.Size():
		err = os.Truncate(file.Name(), size) // Windows can't truncate through a file that is open for appending
	}
	return last, err
}

// export goes on after a break in the chain, because both sides are evidence. It then returns an error at its end.
func export(cmd *cobra.Command, reader *remote.Reader, follow bool, write func([]string) error) (broken error) {
	for ctx := cmd.Context(); ; {
		previous := reader.Last
		lines, first, err := reader.Next(ctx)
		if all := reader.Client.Servers(); err == nil && len(lines) == 0 && 2*reader.Silent >= all {
			err = fmt.Errorf("%d of %d servers in the kubeconfig don't answer, so the export may lack the newest records: see `pentad status`",
				reader.Silent, all)
		}
		switch {
		case len(lines) > 0:
			if previous.Sequence > 0 && !first.Follows(previous) {
				broken = fmt.Errorf("record %d (%q) does not follow record %d: run `pentad audit verify --copy FILE`",
					first.Sequence, first.Verb, previous.Sequence)
				plain.Line(cmd.ErrOrStderr(), "warning: %v", broken)
			}
			if err := write(lines); err != nil {
				return err
			}
			plain.Line(cmd.ErrOrStderr(), "exported records %d to %d", first.Sequence, reader.Last.Sequence)
			continue
		case !follow, apierrors.IsForbidden(err), apierrors.IsUnauthorized(err):
			return errors.Join(err, broken)
		case ctx.Err() != nil:
			return broken
		case err != nil:
			plain.Line(cmd.ErrOrStderr(), "trying again: %v", err)
		}
		backoff.Sleep(ctx, followEvery)
	}
}
