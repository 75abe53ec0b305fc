package service

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/internal/foundation/elide"
	"pentad.dev/pentad/process"
)

// shownClusters is how many clusters a line of the list names.
const shownClusters = 3

// NewListCommand returns pentad service list, under the given name.
func NewListCommand(name string) *cobra.Command {
	var query client.ServiceQuery
	cmd := &cobra.Command{
		Use:   name + " [PART-OF-NAME]",
		Short: "List all services: where they run, how many endpoints are ready, and what is wrong",
		Long: `List the services of the estate, as the server that answers first knows them: it needs no leader. READY has the endpoints
that take calls, of all. "pentad service show NAME" shows more of one service.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return process.Usagef("%s takes one part of a name at most, not %q (see %s --help)", cmd.CommandPath(), args, cmd.CommandPath())
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&query.Problems, "problems", false, "only services that have problems")
	cmd.Flags().StringVarP(&query.Namespace, "namespace", "n", "", "only services of this `namespace`: shop has orders.shop")
	cmd.Flags().StringVar(&query.Cluster, "cluster", "", "only services that this `cluster` exports")
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, args []string) (*answers.Services, error) {
		if len(args) > 0 {
			query.Name = args[0]
		}
		all, err := c.Services(cmd.Context(), query, client.Page{})
		if err != nil {
			return nil, badQuery(err)
		}
		for all.Continue != "" {
			more, err := c.Services(cmd.Context(), query, client.Page{Continue: all.Continue})
			if err != nil {
				return nil, badQuery(err)
			}
			all.Services, all.Continue = append(all.Services, more.Services...), more.Continue
		}
		if len(args) == 0 && slices.ContainsFunc(all.Services, func(s answers.Summary) bool { return s.Name == cmd.Name() }) {
			cli.NoteNamesake(cmd)
		}
		return all, nil
	}, func(out io.Writer, all *answers.Services) error { return writeServices(out, all, query) })
}

// badQuery makes a mistake in the request, as a cluster that doesn't exist, one of the user.
func badQuery(err error) error {
	var said apierrors.APIStatus
	if errors.As(err, &said) && (apierrors.IsBadRequest(err) || apierrors.IsNotFound(err)) {
		return &process.UsageError{Err: errors.New(said.Status().Message)}
	}
	return err
}

func writeServices(out io.Writer, all *answers.Services, query client.ServiceQuery) error {
	writeUnknown(out, all.About)
	for _, p := range all.Relays {
		plain.Line(out, "Relays: %s", p.Message)
	}
	if len(all.Services) == 0 {
		what := "there is no such service"
		switch {
		case query == client.ServiceQuery{}:
			what = "no cluster exports a service"
		case len(all.Relays) > 0:
			what = "apart from that, no problem is known"
		case query.Problems:
			what = "no problem is known"
		}
		_, err := fmt.Fprintf(out, "%s, as far as server %s knows\n", what, all.Server)
		return err
	}
	var rows [][]string
	troubled := 0
	for _, s := range all.Services {
		problems := ""
		if n := len(s.Problems); n > 0 {
			troubled++
			problems = s.Problems[0].Message
			if n > 1 {
				problems += " (" + elide.More(n-1) + ")"
			}
		}
		rows = append(rows, []string{
			s.Name, fmt.Sprintf("%d/%d", s.Ready, s.Total), plain.Few(s.Clusters, shownClusters), s.Policy, s.Unitization, problems,
		})
	}
	count := "1 service"
	if len(rows) > 1 {
		count = fmt.Sprintf("%d services", len(rows))
	}
	switch {
	case troubled == 0:
		fmt.Fprintf(out, "%s, no problem is known to server %s\n\n", count, all.Server)
	case query.Problems:
		fmt.Fprintf(out, "%s WITH PROBLEMS, as server %s knows\n\n", count, all.Server)
	default:
		fmt.Fprintf(out, "%s, %d WITH PROBLEMS, as server %s knows; --problems lists only those\n\n", count, troubled, all.Server)
	}
	return plain.Table(out, []string{"SERVICE", "READY", "CLUSTERS", "POLICY", "UNITIZATION", "PROBLEM"}, rows)
}

// writeUnknown says which clusters an answer lacks.
func writeUnknown(out io.Writer, about answers.About) {
	if about.Leaderless {
		fmt.Fprintf(out, "\nServer %s knows no leader, so this may be old. Ask a server in another region.\n", about.Server)
	}
	if len(about.Unknown) > 0 {
		fmt.Fprintf(out, "Server %s has never got anything from these clusters, so what they export is missing: %s\n", about.Server,
			plain.Few(about.Unknown, 2*shownClusters))
	}
}
