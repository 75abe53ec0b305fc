package cli

import (
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/process"
)

// DefaultData is the data directory of `pentad dev`. Commands use the estate in it unless a flag or $KUBECONFIG names another.
const DefaultData = "data"

// UpdateAttempts limits the attempts to update an object whose status changes at the same time.
const UpdateAttempts = 5

// Kubeconfig has the values of the root's flags --kubeconfig and --context. Both may be empty.
type Kubeconfig struct{ File, Context string }

// KubeconfigOf returns the flags that the command line of cmd has.
func KubeconfigOf(cmd *cobra.Command) Kubeconfig {
	file, _ := cmd.Flags().GetString("kubeconfig")
	context, _ := cmd.Flags().GetString("context")
	return Kubeconfig{file, context}
}

// Open returns a client for all servers in the kubeconfig. Its errors are usage errors.
func (k Kubeconfig) Open() (*client.Client, error) {
	paths := k.Files()
	var missing error
	for _, path := range paths {
		_, err := os.Stat(path)
		if err == nil {
			missing = nil
			break
		}
		missing = cmp.Or(missing, err)
	}
	if missing != nil {
		return nil, process.Usagef("kubeconfig: %w: give the file with --kubeconfig", missing)
	}
	c, err := client.FromKubeconfigs(paths, k.Context)
	if err != nil {
		return nil, &process.UsageError{Err: err}
	}
	return c, nil
}

// Files returns the files that the flag, the environment or the estate on this machine name. As for kubectl, $KUBECONFIG may be a list.
func (k Kubeconfig) Files() []string {
	if k.File != "" {
		return []string{k.File}
	}
	listed := slices.DeleteFunc(filepath.SplitList(os.Getenv("KUBECONFIG")), func(path string) bool { return path == "" })
	if len(listed) > 0 {
		return listed
	}
	return []string{filepath.Join(DefaultData, "kubeconfig")}
}

// RefuseKubeconfig returns a usage error if the command line has --kubeconfig or --context. It is for commands that connect to something
// else, whose user would otherwise believe that the flag chose the target.
func RefuseKubeconfig(cmd *cobra.Command, remedy string) error {
	for _, name := range []string{"kubeconfig", "context"} {
		if cmd.Flags().Changed(name) {
			return process.Usagef("--%s doesn't apply to %s: %s", name, cmd.CommandPath(), remedy)
		}
	}
	return nil
}

// Connect opens the client of cmd. Unless --context names a server, the client begins with one that answers and knows a leader.
func Connect(cmd *cobra.Command) (*client.Client, error) {
	flags := KubeconfigOf(cmd)
	client.PrintWarnings(cmd.ErrOrStderr())
	c, err := flags.Open()
	if err == nil && flags.Context == "" && c.Servers() > 1 {
		_, _ = c.ChooseServer(cmd.Context()) // some calls need no leader, and the others report their own error
	}
	return c, err
}

// Call returns a RunE that opens the client, passes it to run, and closes it.
func Call(run func(cmd *cobra.Command, c *client.Client, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		c, err := Connect(cmd)
		if err != nil {
			return err
		}
		defer c.Close()
		return run(cmd, c, args)
	}
}

// Read makes cmd open the client, get an answer with read, and print it in the format that -o names. write writes the format text.
// Read returns cmd.
func Read[T any](cmd *cobra.Command, read func(cmd *cobra.Command, c *client.Client, args []string) (T, error), write func(io.Writer, T) error) *cobra.Command {
	OutputFlag(cmd)
	cmd.RunE = Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
		answer, err := read(cmd, c, args)
		if err != nil {
			return err
		}
		return Print(cmd, answer, write)
	})
	return cmd
}

// AsUsage turns a refusal by the servers into a usage error, because nothing was changed.
func AsUsage(err error) error {
	if errors.Is(err, client.ErrOrder) {
		return &process.UsageError{Err: err}
	}
	return err
}
