package serve

import (
	"cmp"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
)

// MOSN is the Agent of a MOSN. Its streams get special treatment, because it departs from the protocol in two ways:
//
//   - It requests each type only after a response for the one before: CDS, EDS, LDS, RDS. So the first request for a type is answered even
//     if it shows the present version. Otherwise a MOSN that reconnects would get no more endpoints.
//   - It acknowledges routes with only the names in the response, which would end its subscription to the others. So each response has
//     all its routes.
const MOSN = "mosn"

// Agent returns the name of a data plane's program, or the one that its bootstrap declares, such as "gateway".
func Agent(n *corev3.Node) string { return cmp.Or(declared(n, "program"), n.GetUserAgentName()) }

// declared returns a text in the metadata of a node. MOSN sends neither a name nor a locality, so its bootstrap puts them there.
func declared(n *corev3.Node, key string) string {
	return n.GetMetadata().GetFields()["pentad.dev"].GetStructValue().GetFields()[key].GetStringValue()
}
