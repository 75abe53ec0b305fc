package bootstrap

import (
	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/xds-relay/bootstrap"
)

func newBootstrapNetworkGatewayCommand() *cobra.Command {
	var config bootstrap.NetworkGatewayConfig
	var certificates bootstrap.Certificates
	cmd := &cobra.Command{
		Use:   "network-gateway --node ID --region REGION --center CENTER --relay HOST:PORT --relay HOST:PORT --cluster NAME --from RANGE",
		Short: "Write the bootstrap configuration of an Envoy through which other networks reach a cluster",
		Long: `Write the bootstrap configuration of a network gateway to standard output. Save it as gateway.json, run envoy -c gateway.json,
and add its address to spec.gateways of the Cluster.

Every address in --from can then call all HTTP and gRPC ports that the cluster exports, without a certificate and without TLS, until
spec.gatewayTLS of the Cluster requires mutual TLS. For requests from outside, use pentad bootstrap gateway.`,
		Args: cli.ExactArgs(),
		RunE: func(*cobra.Command, []string) error {
			if certificates != (bootstrap.Certificates{}) {
				config.Certificates = &certificates
			}
			text, secrets, err := bootstrap.NetworkGateway(config)
			if err != nil {
				return &process.UsageError{Err: err}
			}
			return writeEnvoy(text, secrets, config.Secrets)
		},
	}
	addBootstrapFlags(cmd, &config.Config, &certificates)
	addTelemetryFlags(cmd, &config.Telemetry)
	flags := cmd.Flags()
	flags.StringVar(&config.Cluster, "cluster", "", "the `name` of the Cluster to which the gateway leads; the relays must be its own")
	flags.StringSliceVar(&config.From, "from", nil, "a `range` of addresses that may connect, as in 10.2.0.0/16; repeat it for up to 16")
	flags.StringVar(&config.Listen, "listen", "0.0.0.0:15080", "the `address` for callers; [::]:PORT takes IPv4 and IPv6")
	flags.StringVar(&config.Admin, "admin", "127.0.0.1:15000", "the loopback `address` of Envoy's admin page")
	flags.StringVar(&config.Secrets, "secrets", "", "the `folder` for the files that refer to the certificates (default: the present one)")
	return cmd
}
