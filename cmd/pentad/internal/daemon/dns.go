package daemon

import (
	"github.com/spf13/cobra"

	"pentad.dev/pentad/agents/dns"
)

// NewDNSCommand returns pentad dns.
func NewDNSCommand() *cobra.Command {
	cmd := processCommand("dns", "Run a DNS server: it answers with the nearest healthy endpoints of the catalog's services", dns.New)
	cmd.Long += `

An agent can serve DNS itself. This command is for further DNS servers, and needs the certificate of a relay. docs/guides/connect/dns.md has
an example of its configuration.`
	return cmd
}
