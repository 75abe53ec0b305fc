// Package telemetry describes what an Envoy reports about HTTP and gRPC calls: metrics, an access log and traces. It is pure.
//
// Only the operator of a machine knows its files and its collector. So the Settings begin in the bootstrap, and reach the relay as the end
// of a listener's name. Relays render most listeners, and bootstraps contain the others. Both call Settings.AddTo, so every
// kind of proxy reports in the same form.
//
// The names of services, units and cells come from the metadata of routes and clusters, never from a request. So callers can't create
// labels, and a service that isn't called has no metrics.
package telemetry

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"path"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Settings say what one Envoy reports. The zero value reports nothing, and costs nothing.
type Settings struct {
	// Workload and Center say who reports. Workload may be empty.
	Workload, Center string
	// Metrics switches the metrics of calls on.
	Metrics bool
	// AccessLog is the absolute path of a file, Stdout, or empty.
	AccessLog string
	// OTLP is the host and port of the collector of traces, or empty. The bootstrap must have a cluster for it, named CollectorCluster.
	OTLP string
	// TracePercent is the share of the calls without a trace for which the Envoy begins one. If it is empty, the share is 1 percent.
	TracePercent string
}

// Stdout is the AccessLog that means Envoy's standard output.
const Stdout = "-"

// maxPath limits AccessLog, in bytes.
const maxPath = 200

// reports says whether anything is switched on.
func (s Settings) reports() bool { return s.Metrics || s.AccessLog != "" || s.OTLP != "" }

// Validate returns all mistakes. The fields have the names of their flags.
func (s Settings) Validate() (errs field.ErrorList) {
	refuse := func(name, value, why string) { errs = append(errs, field.Invalid(field.NewPath(name), value, why)) }
	if s.reports() && s.Workload != "" && len(validation.IsDNS1123Subdomain(s.Workload)) > 0 {
		refuse("workload", s.Workload, "must be a name such as checkout or checkout.shop: it becomes a label")
	}
	if s.reports() && len(validation.IsDNS1123Label(s.Center)) > 0 {
		refuse("center", s.Center, "must be the name of a center: it becomes a label")
	}
	if s.AccessLog != "" && s.AccessLog != Stdout && !isFile(s.AccessLog) {
		refuse("access-log", s.AccessLog, fmt.Sprintf("must be the absolute path of a file, with at most %d bytes, or - for standard output", maxPath))
	}
	if s.OTLP != "" && !isHostPort(s.OTLP) {
		refuse("otlp", s.OTLP, "must be the host and port at which a collector takes OTLP over gRPC, as in 127.0.0.1:4317")
	}
	if _, ok := s.percent(); !ok {
		refuse("trace-percent", s.TracePercent, "must be 0, or a number from 0.01 to 100")
	} else if s.TracePercent != "" && s.OTLP == "" {
		refuse("trace-percent", s.TracePercent, "needs otlp, the collector of the traces")
	}
	return errs
}

func isFile(name string) bool {
	return path.IsAbs(name) && !strings.HasSuffix(name, "/") && len(name) <= maxPath &&
		utf8.ValidString(name) && !strings.ContainsFunc(name, unicode.IsControl)
}

func isHostPort(address string) bool {
	host, port, err := net.SplitHostPort(address)
	if number, portErr := strconv.ParseUint(port, 10, 16); err != nil || portErr != nil || number == 0 {
		return false
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Zone() == "" && !ip.IsUnspecified()
	}
	return len(validation.IsDNS1123Subdomain(host)) == 0 && strings.Trim(host, "0123456789.") != ""
}

// percent returns TracePercent as a number. The sampler has steps of 0.01 percent.
func (s Settings) percent() (_ float64, ok bool) {
	if s.TracePercent == "" {
		return 1, true
	}
	percent, err := strconv.ParseFloat(s.TracePercent, 64)
	return percent, err == nil && len(s.TracePercent) <= 8 && (percent == 0 || percent >= 0.01 && percent <= 100)
}

// texts returns the fields that are strings, by their keys in a name.
func (s *Settings) texts() map[string]*string {
	return map[string]*string{"workload": &s.Workload, "center": &s.Center, "log": &s.AccessLog, "otlp": &s.OTLP, "percent": &s.TracePercent}
}

// Name appends valid Settings to the name of a listener, as in http/127.0.0.1:15001#center=hz-a&metrics=on.
func (s Settings) Name(listener string) string {
	if !s.reports() {
		return listener
	}
	query := url.Values{}
	for key, text := range s.texts() {
		if *text != "" {
			query.Set(key, *text)
		}
	}
	if s.Metrics {
		query.Set("metrics", "on")
	}
	return listener + "#" + query.Encode()
}

// Cut is the inverse of Name. The Settings are valid if there is no error.
func Cut(name string) (listener string, s Settings, err error) {
	listener, text, _ := strings.Cut(name, "#")
	query, err := url.ParseQuery(text)
	if err != nil {
		return "", Settings{}, err
	}
	texts := s.texts()
	for key, values := range query {
		switch {
		case len(values) != 1:
			return "", Settings{}, fmt.Errorf("%q must have one value", key)
		case texts[key] != nil:
			*texts[key] = values[0]
		case key == "metrics" && values[0] == "on":
			s.Metrics = true
		default:
			return "", Settings{}, fmt.Errorf("this relay doesn't know %q with the value %q: upgrade it, or write the bootstrap with its version", key, values[0])
		}
	}
	return listener, s, s.Validate().ToAggregate()
}
