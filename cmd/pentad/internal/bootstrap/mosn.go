package bootstrap

import (
	"os"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/xds-relay/bootstrap"
)

func newBootstrapMOSNCommand() *cobra.Command {
	var config bootstrap.MOSNConfig
	var certificates bootstrap.Certificates
	cmd := &cobra.Command{
		Use:   "mosn --node ID --region REGION --center CENTER --sidecar SOCKET --http PORT=SERVICE:PORT-NAME",
		Short: "Write the configuration of a MOSN that is an egress proxy",
		Long: `Write the configuration of a MOSN to standard output. Save it as conf/mosn.json, and run mosn start -c conf/mosn.json beside
the applications. Each service that they call has a port of its own: --bolt 12200=payments:rpc leads SOFARPC calls at
127.0.0.1:12200 to the port rpc of the service payments.

Run a "pentad sidecar" beside MOSN if you can. With --relay and certificates in its place, MOSN needs the flag
-f XdsMtlsEnable=true, and may take a minute or more to find another relay when its own dies.`,
		Args: cli.ExactArgs(),
		RunE: func(*cobra.Command, []string) error {
			if certificates != (bootstrap.Certificates{}) {
				config.Certificates = &certificates
			}
			text, err := bootstrap.MOSN(config)
			if err != nil {
				return &process.UsageError{Err: err}
			}
			_, err = os.Stdout.Write(text)
			return err
		},
	}
	flags := cmd.Flags()
	addBootstrapFlags(cmd, &config.Config, &certificates)
	const port = "`PORT=SERVICE:PORT-NAME` for a service over "
	flags.StringArrayVar(&config.HTTP, "http", nil, port+"HTTP/1.1, HTTP/2 or gRPC; may be repeated")
	flags.StringArrayVar(&config.Bolt, "bolt", nil, port+"Bolt (SOFARPC); may be repeated")
	flags.StringArrayVar(&config.Dubbo, "dubbo", nil, port+"Dubbo; at most twice, because MOSN reads attachments at only two ports")
	flags.StringArrayVar(&config.PlainDubbo, "plain-dubbo", nil, port+"Dubbo that has no shards; may be repeated")
	flags.StringArrayVar(&config.TCP, "tcp", nil, port+"plain TCP; may be repeated")
	flags.StringVar(&config.Host, "host", "127.0.0.1", "the loopback `address` of these ports")
	flags.StringVar(&config.Admin, "admin", "127.0.0.1:15000", "the loopback `address` of MOSN's admin page")
	return cmd
}
