package status

import (
	"fmt"
	"io"
	"strings"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
)

// writeRejected lists the policies that data planes have rejected.
func writeRejected(out io.Writer, all []page) {
	title := "\nrejected policies: calls go on in the policy's order of failover and with its access rules, without its other settings. Correct the ServicePolicy, " +
		"or upgrade the data planes and then change the policy:\n"
	for _, p := range all {
		if p.relay == nil || p.err != nil {
			continue
		}
		for _, policy := range p.relay.Rejected {
			streams := fmt.Sprintf("%d of the streams", policy.Streams)
			if policy.All {
				streams = "all streams"
			}
			fmt.Fprintf(out, "%s  - service %s: left out for %s in the view %s of relay %s\n", title, policy.Service, streams, policy.View, p.relay.Name)
			title = ""
			for _, r := range policy.By {
				line := fmt.Sprintf("%s (%s) refused the %s %s: %s", r.Node, r.Identity, typeName(r.Type), r.Name, r.Reason)
				fmt.Fprintf(out, "      %s\n", strings.Map(plain.Printed, line))
			}
		}
	}
}
