package cluster

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/process"
)

// printFlag says what `cluster join` and `cluster upgrade` print.
type printFlag string

var clusterPrinters = map[printFlag]func(manifest.Config) ([]byte, error){
	"manifest": manifest.Join, "bare": manifest.Bare, "values": manifest.Values, "tokens": manifest.Secrets,
}

func (f *printFlag) register(cmd *cobra.Command) {
	*f = "manifest"
	cmd.Flags().Var(f, "print", "`what` to print: manifest; bare, which lacks the namespace and the CRDs; values, for the chart pentad-member; "+
		"or tokens, which is only their Secrets")
}

func (f *printFlag) Type() string   { return "string" }
func (f *printFlag) String() string { return string(*f) }

func (f *printFlag) Set(value string) error {
	if clusterPrinters[printFlag(value)] == nil {
		return errors.New("must be manifest, bare, values or tokens")
	}
	*f = printFlag(value)
	return nil
}

// check refuses to print tokens if there will be none.
func (f *printFlag) check(config manifest.Config, invites bool) error {
	switch {
	case *f != "tokens":
		return nil
	case config.CA != "":
		return process.Usagef("--print tokens: cluster %s has spec.serviceAccounts, so its pods need no tokens: use --print values", config.Cluster)
	case !invites:
		return process.Usagef("--print tokens: add --tokens or --relay-tokens")
	}
	return nil
}

func (f *printFlag) write(cmd *cobra.Command, config manifest.Config) error {
	if config.CA != "" { // the tokens were only made to lift a revocation
		config.Tokens = manifest.Tokens{}
	}
	if *f == "values" && len(config.Tokens.Relays) > 0 {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning: values have no tokens, and the pods need them: run this command again with --print tokens, "+
			"and apply its output. With --keys-from they need none")
	}
	text, err := clusterPrinters[*f](config)
	if err != nil {
		return err
	}
	_, err = cmd.OutOrStdout().Write(text)
	return err
}
