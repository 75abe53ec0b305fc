// Package bootstrap has the command pentad bootstrap, which writes the first configuration of a data plane.
package bootstrap

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/xds-relay/bootstrap"
)

// NewCommand returns pentad bootstrap.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "bootstrap",
		Short: "Write the bootstrap configuration of a data plane",
		Args:  cli.ExactArgs(),
	}
	cmd.AddCommand(newBootstrapGRPCCommand(), newBootstrapEnvoyCommand(), newBootstrapGatewayCommand(), newBootstrapNetworkGatewayCommand(), newBootstrapMOSNCommand())
	return cmd
}

func newBootstrapGRPCCommand() *cobra.Command {
	var config bootstrap.Config
	var certificates bootstrap.Certificates
	cmd := &cobra.Command{
		Use:   "grpc --node ID --region REGION --center CENTER --relay HOST:PORT --relay HOST:PORT",
		Short: "Write the bootstrap configuration of a proxyless gRPC client or server (GRPC_XDS_BOOTSTRAP)",
		Long: `Write the bootstrap configuration of a proxyless gRPC client or server to standard output. Save it to a file, and put the
name of that file into the environment variable GRPC_XDS_BOOTSTRAP. Clients then dial xds:///SERVICE.

All relays of the center go into one URI, so that a client whose relay dies connects to the next one, and still gets
updates. Addresses become an ipv4: or ipv6: URI, which C-core and grpc-js support; a grpc-go program registers this scheme
with the package xds-relay/bootstrap/ipv4. A host name that resolves to all relays works without that, and is the only form
that C-core can use with certificates. "pentad certs issue relay" prints the name that the relays of a cluster share.

Beside a "pentad sidecar", --sidecar /run/orders/sidecar.sock replaces relays and certificates. Node and older versions of
C-core need that. Java needs the sidecar's loopback port instead: --sidecar 127.0.0.1:15010.

To call a service whose policy has spec.access, a program needs --cert, --key and --ca also beside a sidecar, and the xDS
credentials of its library. A server with --access SERVICE checks its callers by that policy, and refuses every call without it.`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if certificates != (bootstrap.Certificates{}) {
				config.Certificates = &certificates
			}
			text, err := bootstrap.GRPC(config)
			if err != nil {
				return &process.UsageError{Err: err}
			}
			_, err = os.Stdout.Write(text)
			return err
		},
	}
	addBootstrapFlags(cmd, &config, &certificates)
	cmd.Flags().StringVar(&config.Access, "access", "", "the `service` of a server that checks its callers by the service's access rules")
	cmd.Flags().StringArrayVar(&config.Fallback, "fallback", nil, "the `host:port` of a relay in another center, for the time in which none in --relay answers; may be repeated")
	return cmd
}

// addBootstrapFlags adds the flags that all data planes have.
func addBootstrapFlags(cmd *cobra.Command, config *bootstrap.Config, certificates *bootstrap.Certificates) {
	cmd.PreRunE = checkOwnKeyPair(certificates)
	flags := cmd.Flags()
	flags.StringVar(&config.Node, "node", "", "the `id` of the data plane; it must be unique")
	flags.StringVar(&config.Workload, "workload", "", "the `service` that the data plane belongs to")
	flags.StringVar(&config.Region, "region", "", "the region of the data plane")
	flags.StringVar(&config.Center, "center", "", "the center of the data plane")
	flags.StringArrayVar(&config.Relays, "relay", nil, "a relay's `host:port`; once for each relay, nearest first")
	flags.BoolVar(&config.SingleRelay, "single-relay", false, "accept a single relay: while it is down, the data plane gets no updates")
	flags.StringVar(&config.Sidecar, "sidecar", "", "the absolute path of a sidecar's socket, or its loopback `address`, in place of relays and certificates")
	flags.StringVar(&certificates.Certificate, "cert", "", "the PEM `file` of the data plane's certificate")
	flags.StringVar(&certificates.Key, "key", "", "the PEM `file` of the data plane's key")
	flags.StringVar(&certificates.CA, "ca", "", "the PEM `file` of the authorities that the data plane trusts")
}

func newBootstrapEnvoyCommand() *cobra.Command {
	var config bootstrap.EnvoyConfig
	var certificates bootstrap.Certificates
	cmd := &cobra.Command{
		Use:   "envoy --node ID --region REGION --center CENTER --relay HOST:PORT --relay HOST:PORT",
		Short: "Write the bootstrap configuration of an Envoy that is an egress proxy",
		Long: `Write the bootstrap configuration of an Envoy to standard output. Save it as envoy.json, and run envoy -c envoy.json beside the
applications. They then call every service at the address in --listen, and name it as the host or the :authority:

  curl -x http://127.0.0.1:15001 http://SERVICE/path       or with http_proxy=http://127.0.0.1:15001
  curl -H 'Host: SERVICE:PORT' http://127.0.0.1:15001/path

Envoy gets each service from a relay at its first call. With --workload, it has the services in spec.calls of that service's policy
from the start.

A service over plain TCP needs a port of its own: --tcp 15432=ledger:postgres leads 127.0.0.1:15432 to the port postgres of the
service ledger. So does a service over Dubbo: with --dubbo 20880=orders:dubbo, Envoy routes each call by its attachments.

With --inbound 0.0.0.0:8080=127.0.0.1:8081 and --sidecar, Envoy also stands in front of an application that listens on 127.0.0.1:8081,
and passes on only the writes that the sidecar's guard admits. This works for HTTP and gRPC. Units that take writes over other
protocols need a Store with holdsPermit.

With --inbound and --access SERVICE, Envoy passes on only the calls that spec.access in the service's policy allows, and refuses
every call without it. For a service without units, add --no-guard.

With --inbound and --shed, the sidecar limits the requests in flight, and refuses the least important ones when the application is
overloaded. This works with and without the guard.

With certificates, the command also writes two small files, certificate.json and authorities.json, into the folder in --secrets. They
make Envoy read certificates again that were replaced. Relative paths begin in the folder in which Envoy starts.`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if certificates != (bootstrap.Certificates{}) {
				config.Certificates = &certificates
			}
			text, secrets, err := bootstrap.Envoy(config)
			if err != nil {
				return &process.UsageError{Err: err}
			}
			return writeEnvoy(text, secrets, config.Secrets)
		},
	}
	flags := cmd.Flags()
	addBootstrapFlags(cmd, &config.Config, &certificates)
	addTelemetryFlags(cmd, &config.Telemetry)
	flags.StringVar(&config.Listen, "listen", "127.0.0.1:15001", "the loopback `address` at which applications call services")
	flags.StringArrayVar(&config.TCP, "tcp", nil, "`PORT=SERVICE:PORT-NAME` for a service over plain TCP; may be repeated")
	flags.StringArrayVar(&config.Dubbo, "dubbo", nil, "`PORT=SERVICE:PORT-NAME` for a service over Dubbo; may be repeated")
	flags.StringArrayVar(&config.Inbound, "inbound", nil, "`PUBLIC=PRIVATE`: the addresses of Envoy and the application for a port of the application; may be repeated")
	flags.StringVar(&config.Access, "access", "", "the `service` whose access rules apply at the ports in --inbound")
	flags.BoolVar(&config.NoGuard, "no-guard", false, "with --access or --shed: don't ask a sidecar about writes, for a service without units or with its own guard")
	flags.BoolVar(&config.AllowUnderscores, "allow-underscores", false, "pass on headers with _ in their names at the ports in --inbound")
	flags.BoolVar(&config.AllServices, "all-services", false, "get every service from the start, instead of each at its first call")
	flags.BoolVar(&config.Shed, "shed", false, "let the sidecar shed overload by importance at the ports in --inbound")
	flags.StringVar(&config.Admin, "admin", "127.0.0.1:15000", "the loopback `address` of Envoy's admin page")
	flags.StringVar(&config.Secrets, "secrets", "", "the `folder` for the two files that refer to the certificates (default: the present one)")
	return cmd
}

// writeEnvoy writes the files for secrets into a folder, and then the bootstrap to standard output.
func writeEnvoy(text []byte, secrets map[string][]byte, folder string) error {
	for name, content := range secrets {
		if err := process.ReplaceFile(filepath.Join(folder, name), content, 0o644); err != nil {
			return fmt.Errorf("secrets: %w: --secrets must name an existing directory that you may write to", err)
		}
	}
	_, err := os.Stdout.Write(text)
	return err
}
