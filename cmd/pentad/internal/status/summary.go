package status

import (
	"strings"

	"pentad.dev/pentad/cmd/pentad/internal/doctor"
	"pentad.dev/pentad/federation/server"
)

// Summarize gives pentad doctor the conclusions of pentad status, so that the two never disagree.
func Summarize(answered []*server.Status) doctor.Summary {
	var pages []page
	for _, s := range answered {
		pages = append(pages, page{name: s.Name, server: s})
	}
	var text strings.Builder
	_ = showStatus(&text, pages) // a Builder never fails
	summary := doctor.Summary{Best: bestInformed(pages), Outages: serverPages(pages).Outages(), Text: text.String()}
	summary.Verdicts = serverPages(pages).Verdicts()
	for _, c := range serverPages(pages).Clusters() {
		if c.HeardBy > 0 {
			summary.Live = append(summary.Live, c.Newest)
		}
	}
	return summary
}
