package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// The annotations of older spellings.
const (
	// NowAnnotation of a hidden command or flag has its present spelling.
	NowAnnotation = "pentad.dev/now"
	// ShortAnnotation of a command marks that it also runs its list or show when the verb is missing. It has the older spelling.
	ShortAnnotation = "pentad.dev/short"
)

// Older makes cmd the hidden, older spelling of the command now, such as "service list". It returns cmd.
func Older(cmd *cobra.Command, now string) *cobra.Command {
	cmd.Hidden = true
	cmd.Annotations = map[string]string{NowAnnotation: now}
	cmd.Long = "This is an older spelling of \"pentad " + now + "\".\n\n" + cmd.Long
	return cmd
}

// OlderFlag adds a hidden flag that sets the same value as the flag now. shorthand may be empty.
func OlderFlag(flags *pflag.FlagSet, name, shorthand, now string) {
	present := flags.Lookup(now)
	flags.AddFlag(&pflag.Flag{
		Name: name, Shorthand: shorthand, Value: present.Value, DefValue: present.DefValue, Hidden: true,
		Annotations: map[string][]string{NowAnnotation: {now}},
	})
}

// HideFlags hides the flags that cmd has so far. They belong to an older spelling.
func HideFlags(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) { f.Hidden = true })
}
