package main

import (
	"fmt"
	"io"
	"runtime"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/process"
)

func newVersionCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print this binary's version",
		Args:  cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return cli.Print(cmd, build{process.Version(), runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH}, func(out io.Writer, b build) error {
				_, err := fmt.Fprintln(out, "pentad", b.Version, b.Go, b.Platform)
				return err
			})
		},
	}
	cli.OutputFlag(cmd)
	return cmd
}

// build is the answer of pentad version.
type build struct {
	Version  string `json:"version"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
}
