package load

import "encoding/json"

// A load feed also has one record with a GatewayReport, as JSON. Older relays don't write it.
const kindGateways = "gateways"

// GatewayTLS is spec.gatewayTLS of a Cluster.
type GatewayTLS struct {
	Mode     string `json:"mode"`
	Identity string `json:"identity"`
}

// GatewayReport says how far the data planes of a relay follow spec.gatewayTLS of the Clusters.
type GatewayReport struct {
	// Relay is CLUSTER/NAME. The reader takes it from the name of the feed.
	Relay string `json:"-"`
	// Counted says that the relay has looked for gateways, as it does if its cluster has spec.gateways.
	Counted bool `json:"counted,omitempty"`
	// Delivered has the settings that the data planes have acknowledged, by cluster.
	Delivered map[string]GatewayTLS `json:"delivered,omitempty"`
	// Gateways names the network gateways that follow the settings of the relay's cluster. Unfit says why the others can't.
	// Without settings, no identity is right, so all gateways are in Unfit.
	Gateways []string `json:"gateways,omitempty"`
	Unfit    []string `json:"unfit,omitempty"`
	// Uncertified names the first callers that have no certificate.
	Uncertified []string `json:"uncertified,omitempty"`
	// PlainCall describes a recent call that reached a gateway without a certificate.
	PlainCall string `json:"plainCall,omitempty"`
	// NoUsersGateway says that no gateway for users is connected to the relay.
	NoUsersGateway bool `json:"noUsersGateway,omitempty"`
}

// SetGatewayReport replaces the report in the feed.
func (w *Writer) SetGatewayReport(report GatewayReport) error { return w.setJSON(kindGateways, report) }

// GatewayReports returns an entry for each relay. It has only the name if the relay has no readable report.
func (r *Reader) GatewayReports() (all []GatewayReport) {
	for _, id := range r.set.IDs() {
		relay, valid := RelayOf(id)
		log, held := r.set.Get(id)
		if !valid || !held {
			continue
		}
		var report GatewayReport
		if record, ok := log.Get(kindGateways, kindGateways); !ok || json.Unmarshal(record.Value, &report) != nil {
			report = GatewayReport{}
		}
		report.Relay = relay
		all = append(all, report)
	}
	return all
}
