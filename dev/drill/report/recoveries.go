package report

import (
	"fmt"
	"html/template"
	"io"
	"strings"
	"time"

	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/internal/presentation/recoveryreport"
	"pentad.dev/pentad/internal/presentation/timeline"
)

// Recovery has the figures that a run reports, which are negative if unknown, beside an [oracle.Experience].
type Recovery struct {
	Name       string  `json:"name"`
	RTOMS      float64 `json:"rtoMS"`
	RPOMS      float64 `json:"rpoMS"`
	UnservedMS float64 `json:"unservedMS"`
	Lost       int     `json:"lost"`
}

func buildRecoveries(u *oracle.UnitHistory) (all []Recovery) {
	figure := func(d time.Duration) float64 {
		if d < 0 {
			return -1
		}
		return millis(d)
	}
	for _, s := range u.Switchovers {
		if s.Claim != nil {
			saw := oracle.Experienced(*u, s)
			all = append(all, Recovery{s.Name, figure(s.Claim.RTO), figure(s.Claim.RPO), millis(saw.Unserved), saw.Lost})
		}
	}
	return all
}

// Cells returns the reported RTO, the time that clients were unserved, the reported RPO, and the number of lost writes.
func (r Recovery) Cells() []string {
	figure := func(ms float64) string {
		if ms < 0 {
			return "unknown"
		}
		return fmt.Sprintf("%.0f ms", ms)
	}
	return []string{figure(r.RTOMS), figure(r.UnservedMS), figure(r.RPOMS), fmt.Sprint(r.Lost)}
}

func writeRecoveries(b *strings.Builder, all []Recovery) {
	if len(all) == 0 {
		return
	}
	const row = "  %-26s %14s %28s %14s %13s\n"
	fmt.Fprintf(b, "\n"+row, "recovery", "reported RTO", "clients unserved, at least", "reported RPO", "writes lost")
	for _, r := range all {
		c := r.Cells()
		fmt.Fprintf(b, row, r.Name, c[0], c[1], c[2], c[3])
	}
	b.WriteString("  the sample's stores measure their pauses and losses, and report them through their webhooks\n")
	b.WriteString("  an RTO is unknown if instances had just returned, because callers may reconnect later\n")
}

func ownersPicture(c *timeline.Chart) template.HTML {
	return template.HTML(c.SVG(recoveryreport.Words()))
}

// TimelineSVG writes the Timeline, which must not be nil, as a file with its own styles.
func (r Report) TimelineSVG(w io.Writer) error {
	svg := strings.TrimSuffix(strings.TrimPrefix(string(ownersPicture(r.Timeline)), "<svg"), "</svg>")
	_, err := fmt.Fprintf(w, `<svg xmlns="http://www.w3.org/2000/svg"%s<style>.tl { color-scheme: light dark; background: Canvas; }`+"\n%s</style></svg>\n", svg, timeline.CSS)
	return err
}
