// Package backup has the commands pentad backup, restore and recover.
package backup

import (
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/federation/backup"
	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/process"
)

// NewCommand returns pentad backup.
func NewCommand() *cobra.Command {
	var out, dataDir string
	cmd := &cobra.Command{
		Use:   "backup --file FILE",
		Short: "Write a backup of all declared objects and the ownership of shards",
		Long: `Write a backup of the intent: all declared objects, and the ownership of shards. Any server can write it, after a read at
the leader, so it contains every write that was acknowledged before. It doesn't contain endpoints: agents publish them again.

With --data-dir the backup is made from the data folder of a stopped server, without any running server. It lacks the
acknowledged writes that this server never received, and may contain writes that were never acknowledged.

The file appears under its name only when it is complete, on disk, and was read back. Exit status: 0 written, 1 failed, 2 a
wrong flag, file or folder (nothing was written).`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if out == "" {
				return process.Usagef("--file must name the file to write (see %s --help)", cmd.CommandPath())
			}
			if dataDir != "" {
				return backupFolder(cmd.OutOrStdout(), dataDir, out)
			}
			c, err := cli.Connect(cmd)
			if err != nil {
				return err
			}
			defer c.Close()
			header, err := writeBackup(out, func(w io.Writer) error { return c.Backup(cmd.Context(), w) })
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s: %s\n", out, header)
			return nil
		},
	}
	cmd.AddCommand(newBackupVerifyCommand())
	cmd.Flags().StringVar(&out, "file", "", "the `file` to write; it must not exist yet")
	cli.OlderFlag(cmd.Flags(), "output", "o", "file")
	cmd.Flags().StringVar(&dataDir, "data-dir", "", "back up the data `folder` of a stopped server, without any running server")
	return cmd
}

func backupFolder(stdout io.Writer, dataDir, out string) error {
	var tail consensus.Tail
	header, err := writeBackup(out, func(w io.Writer) (err error) {
		tail, err = server.BackUpFolder(dataDir, w)
		return err
	})
	if err != nil {
		return err
	}
	fmt.Fprintf(stdout, "%s: %s\n", out, header)
	for _, line := range server.MayBeLost(tail) {
		fmt.Fprintln(stdout, line)
	}
	return nil
}

// writeBackup writes a complete backup to path, or no file at all.
func writeBackup(path string, write func(io.Writer) error) (header backup.Header, err error) {
	err = process.WriteFile(path, func(w io.Writer) error {
		through, into := io.Pipe()
		go func() { into.CloseWithError(write(into)) }()
		defer through.Close()
		in, err := backup.Read(io.TeeReader(through, w))
		if err != nil {
			return firstError(through, err)
		}
		header = in.Header()
		if err := in.Verify(); err != nil {
			return firstError(through, err)
		}
		return nil
	})
	return header, err
}

// firstError returns the reason why a backup is incomplete: the error of its writer, or else err, the error of its reader.
func firstError(through *io.PipeReader, err error) error {
	if _, first := io.Copy(io.Discard, through); first != nil {
		return first
	}
	return err
}

// openBackup opens the file of a backup. A folder or a device is a usage error.
func openBackup(path string) (*os.File, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, &process.UsageError{Err: err}
	}
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() {
		_ = file.Close()
		return nil, process.Usagef("%s is not a file: name the file of a backup", path)
	}
	return file, nil
}
