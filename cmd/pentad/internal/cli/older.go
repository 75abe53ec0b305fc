package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"pentad.dev/pentad/process"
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
		Name: name, Shorthand: shorthand, Value: olderValue{present.Value, now}, DefValue: present.DefValue, Hidden: true,
		Annotations: map[string][]string{NowAnnotation: {now}},
	})
}

// HideFlags hides the flags that cmd has so far. They belong to an older spelling.
func HideFlags(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) { f.Hidden = true })
}

// olderValue refuses the name of a format. The older flags are called -o or --output, which choose the format of a read.
type olderValue struct {
	pflag.Value
	now string
}

func (v olderValue) Set(value string) error {
	if new(format).Set(value) == nil {
		return process.Usagef("%q is a format, but here the flag is the older spelling of --%s: for that name, write ./%[1]s", value, v.now)
	}
	return v.Value.Set(value)
}
