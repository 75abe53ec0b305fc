package bootstrap

import (
	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/xds-relay/bootstrap"
)

func newBootstrapGatewayCommand() *cobra.Command {
	var config bootstrap.GatewayConfig
	var certificates bootstrap.Certificates
	var public, keys repeated
	cmd := &cobra.Command{
		Use:   "gateway --node ID --region REGION --center CENTER --relay HOST:PORT --relay HOST:PORT --tls-cert FILE --tls-key FILE",
		Short: "Write the bootstrap configuration of an Envoy that takes requests from outside",
		Long: `Write the bootstrap configuration of a gateway to standard output. Save it as gateway.json, and run envoy -c gateway.json.

The gateway serves the hosts and paths in spec.gateway of the ServicePolicies. For a service with units, it computes the shard from the
user's key, and sends the request to the cell that owns it. Load balancers check /.pentad/ready. Run "pentad gateway drain" before you
stop Envoy.

The command also writes small files that refer to the certificates into the folder in --secrets. They make Envoy read certificates again
that were replaced. Relative paths begin in the folder in which Envoy starts.`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := setPublicKeyPairs(&config, public, keys, cmd.ErrOrStderr()); err != nil {
				return err
			}
			if certificates != (bootstrap.Certificates{}) {
				config.Certificates = &certificates
			}
			text, secrets, err := bootstrap.Gateway(config)
			if err != nil {
				return &process.UsageError{Err: err}
			}
			return writeEnvoy(text, secrets, config.Secrets)
		},
	}
	addBootstrapFlags(cmd, &config.Config, &certificates)
	addTelemetryFlags(cmd, &config.Telemetry)
	flags := cmd.Flags()
	flags.StringVar(&config.Listen, "listen", "0.0.0.0:8443", "the `address` for callers; [::]:PORT takes IPv4 and IPv6")
	flags.Var(&public, "tls-cert", "the PEM `file` of a certificate for public hosts, with its intermediates; repeat it for up to 64, which callers choose by SNI")
	flags.Var(&keys, "tls-key", "the PEM `file` of that certificate's key; once for each --tls-cert, in the same order")
	flags.BoolVar(&config.Plaintext, "plaintext", false, "take requests without TLS, behind a load balancer that ends it")
	flags.Uint8Var(&config.Proxies, "proxies", 0, "the `number` of HTTP proxies in front of the gateway, whose X-Forwarded headers it trusts")
	flags.StringVar(&config.JWKS, "jwks", "", "the `URL` of the keys that sign bearer tokens, for Unitizations with a claim in keySources")
	flags.StringVar(&config.JWKSCA, "jwks-ca", "/etc/ssl/certs/ca-certificates.crt", "the PEM `file` that verifies the server in --jwks")
	flags.StringVar(&config.Admin, "admin", "127.0.0.1:15000", "the loopback `address` of Envoy's admin page")
	flags.StringVar(&config.Secrets, "secrets", "", "the `folder` for the files that refer to the certificates (default: the present one)")
	return cmd
}
