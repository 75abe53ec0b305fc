package bootstrap

import (
	"github.com/spf13/cobra"

	"pentad.dev/pentad/xds-relay/bootstrap"
)

// addTelemetryFlags adds the flags that say what an Envoy reports about calls.
func addTelemetryFlags(cmd *cobra.Command, config *bootstrap.Telemetry) {
	flags := cmd.Flags()
	flags.StringVar(&config.Metrics, "metrics", "", "count calls, and serve only /metrics at this `address`, as in 0.0.0.0:15090")
	flags.StringVar(&config.AccessLog, "access-log", "", "write a line of JSON for each call to this `file`, or with - to standard output")
	flags.StringVar(&config.OTLP, "otlp", "", "send traces to the collector at this `host:port`, with OTLP over gRPC")
	flags.StringVar(&config.OTLPCA, "otlp-ca", "", "the PEM `file` that verifies the collector (default: no TLS)")
	flags.StringVar(&config.TracePercent, "trace-percent", "", "the `percentage` of the calls without a trace that begin one (default 1)")
}
