package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/internal/foundation/elide"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/xds-relay/serve"
)

// slowAnswer is the age from which a missing answer is shown. Data planes answer within milliseconds.
const slowAnswer = 2 * time.Second

// NewRelayClientsCommand returns pentad relay clients.
func NewRelayClientsCommand() *cobra.Command {
	var data, node string
	cmd := &cobra.Command{
		Use:   "clients [ADMIN-HOST:PORT ...]",
		Short: "List the data planes of relays: what they request, and what they refused and why",
		Long: `List the data planes that are connected to relays, those with problems first. For each type of resource, a number says how many
the data plane requests by name; "all" means that it requests all. Then follows what data planes refused, with their reason: they
go on with the resources that they had, or get them without the policy that they rejected. With --node, the command
lists each resource of one data plane instead.

The command reads the admin pages of the relays whose addresses you give, or of all relays of the estate in --data.`,
		RunE: func(cmd *cobra.Command, addresses []string) error {
			if err := cli.RefuseKubeconfig(cmd, "give the admin addresses of the relays"); err != nil {
				return err
			}
			targets, err := adminPages(addresses)
			if len(addresses) == 0 {
				targets, err = dev.AdminPages(data)
			}
			if err != nil {
				return err
			}
			pages := askAdmins(cmd.Context(), targets)
			clients, unread := relayClients(pages, len(addresses) > 0)
			switch {
			case len(clients) == 0 && unread != nil:
			case node != "":
				err = showResources(cmd, clients, pages, targets, node)
			default:
				err = cli.Print(cmd, clients, func(out io.Writer, clients []relayClient) error {
					err := writeRelayClients(out, clients, time.Now())
					writeRejected(out, pages)
					return err
				})
			}
			return errors.Join(err, unread)
		},
	}
	cmd.Flags().StringVar(&data, "data", cli.DefaultData, "the data `folder` of an estate on this machine")
	cmd.Flags().StringVar(&node, "node", "", "the `id` of one data plane, as in the column CLIENT")
	cli.OutputFlag(cmd)
	return cmd
}

// relayClient is a stream of a data plane, with the name of its relay.
type relayClient struct {
	Relay string `json:"relay"`
	serve.StreamStatus
}

// relayClients returns the streams in the pages of relays, and an error for each relay whose page can't be read. If chosen is true, the user
// has named each page, so it must be one of a relay.
func relayClients(pages []page, chosen bool) ([]relayClient, error) {
	all := []relayClient{}
	var errs []error
	for _, p := range pages {
		switch {
		case p.err != nil && (chosen || strings.HasPrefix(p.name, "relay")):
			errs = append(errs, fmt.Errorf("%s: %w", p.name, p.err))
		case p.relay == nil && chosen:
			errs = append(errs, process.Usagef("address: %q is not the admin page of a relay", p.name))
		case p.relay != nil:
			for _, stream := range p.relay.Streams {
				all = append(all, relayClient{p.relay.Name, stream})
			}
		}
	}
	slices.SortFunc(all, func(a, b relayClient) int {
		return cmp.Or(strings.Compare(a.Relay, b.Relay), strings.Compare(a.Node, b.Node), a.Since.Compare(b.Since))
	})
	return all, errors.Join(errs...)
}

// relayResource is a resource of a data plane, with the name of the relay that serves it.
type relayResource struct {
	Relay string `json:"relay"`
	serve.ClientResource
}

// showResources asks the relays of a data plane for each of its resources.
func showResources(cmd *cobra.Command, clients []relayClient, pages []page, targets map[string]string, node string) error {
	all := []relayResource{}
	for _, p := range pages {
		if p.relay == nil || !slices.ContainsFunc(clients, func(c relayClient) bool { return c.Relay == p.relay.Name && c.Node == node }) {
			continue
		}
		resources, err := resourcesAt(cmd.Context(), targets[p.name], node)
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		for _, r := range resources {
			all = append(all, relayResource{p.relay.Name, r})
		}
	}
	if len(all) == 0 {
		return process.Usagef("--node: no relay serves %q: see the column CLIENT of pentad relay clients", node)
	}
	return cli.Print(cmd, all, writeResources)
}

func writeResources(out io.Writer, all []relayResource) error {
	var rows [][]string
	for _, r := range all {
		rows = append(rows, []string{r.Relay, typeName(r.Type), r.Name, r.State, r.Version, r.Reason})
	}
	return plain.Table(out, []string{"RELAY", "TYPE", "NAME", "STATE", "VERSION", "REASON"}, rows)
}

func resourcesAt(ctx context.Context, address, node string) ([]serve.ClientResource, error) {
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	return serve.FetchClientResources(ctx, conn, node)
}

// typeColumns are the types of resources with their titles.
var typeColumns = []struct{ url, title string }{
	{serve.ListenerType, "LISTENERS"}, {serve.ScopeType, "SCOPES"}, {serve.RouteType, "ROUTES"}, {serve.ClusterType, "CLUSTERS"},
	{serve.EndpointType, "ENDPOINTS"},
}

func typeName(url string) string {
	if url == serve.GenericRouteType {
		return "dubbo routes"
	}
	if url == serve.FilterType {
		return "access rules"
	}
	for _, c := range typeColumns {
		if c.url == url {
			return strings.ToLower(c.title)
		}
	}
	return url
}

func writeRelayClients(out io.Writer, clients []relayClient, now time.Time) error {
	titles := []string{"CLIENT", "IDENTITY", "ADDRESS", "RELAY", "VIEW", "CONNECTED (UTC)"}
	for _, c := range typeColumns {
		titles = append(titles, c.title)
	}
	var troubled, fine, refused [][]string
	for _, c := range clients {
		row := []string{cmp.Or(c.Node, "(no request yet)"), c.Identity, c.Address, c.Relay, c.View, c.Since.UTC().Format(time.DateTime)}
		for _, column := range typeColumns {
			row = append(row, requestedOf(c.Types, column.url))
		}
		if problems := clientProblems(c, now); problems != "" {
			troubled = append(troubled, append(row, problems))
		} else {
			fine = append(fine, append(row, ""))
		}
		for _, t := range c.Types {
			if n := t.Nack; n != nil {
				refused = append(refused, []string{
					c.Node, typeName(t.Type), n.At.UTC().Format(time.DateTime), refusedNames(n), strconv.FormatUint(t.Nacks, 10),
					fmt.Sprintf("%s: %s", n.Code, n.Message),
				})
			}
		}
	}
	fmt.Fprintf(out, "%d streams of data planes, %d with problems\n", len(clients), len(troubled))
	if err := plain.Section(out, append(titles, "PROBLEM"), append(troubled, fine...)); err != nil {
		return err
	}
	return plain.Section(out, []string{"REFUSED BY", "TYPE", "LAST (UTC)", "IN THE RESPONSE", "TIMES", "REASON"}, refused)
}

// refusedNames lists some of the resources in a refused response.
func refusedNames(n *serve.Nack) string {
	shown := n.Names[:min(len(n.Names), 3)]
	return elide.Join(shown, n.Total)
}

// requestedOf says how many resources of a type a data plane requests.
func requestedOf(types []serve.TypeStatus, url string) string {
	for _, t := range types {
		switch {
		case t.Type != url:
		case t.Wildcard:
			return "all"
		default:
			return strconv.Itoa(t.Names)
		}
	}
	return ""
}

func clientProblems(c relayClient, now time.Time) string {
	var all []string
	for _, t := range c.Types {
		switch {
		case t.Refused:
			all = append(all, "refused "+typeName(t.Type))
		case t.Unanswered > 0 && now.Sub(t.Oldest) > slowAnswer:
			all = append(all, fmt.Sprintf("has not answered %s since %s", typeName(t.Type), t.Oldest.UTC().Format(time.TimeOnly)))
		case t.Awaits > 0:
			all = append(all, "has newer routes than this relay")
		}
	}
	return strings.Join(all, ", ")
}
