package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pentad.dev/pentad/dev/drill/oracle"
)

// Bank contains the report's figures about real databases.
type Bank struct {
	// Acknowledged, Refused and Unknown count the transfers of all clients by their outcome.
	Acknowledged int         `json:"acknowledged"`
	Refused      int         `json:"refused"`
	Unknown      int         `json:"unknown"`
	Moves        []StoreMove `json:"moves"`
	// Faults is empty unless the story tests automatic failover.
	Faults []StoreFault `json:"faults,omitempty"`
}

// StoreFault is what one fault cost one store.
type StoreFault struct {
	Name  string `json:"name"`
	Store string `json:"store"`
	// ClientsMS is the longest time in which no client got an acknowledgement, and ApplicationsMS the same without the stubborn clients.
	ClientsMS      float64 `json:"clientsMS"`
	ApplicationsMS float64 `json:"applicationsMS"`
}

// Cells returns the two times of the fault's row in a table.
func (f StoreFault) Cells() []string {
	return []string{wholeMS(f.ClientsMS), wholeMS(f.ApplicationsMS)}
}

// StoreMove is what one switchover cost one store. Times that are unknown are negative.
type StoreMove struct {
	Switchover string `json:"switchover"`
	Step       string `json:"step"`
	Store      string `json:"store"`
	From       string `json:"from"`
	To         string `json:"to"`
	Disaster   bool   `json:"disaster"`
	// Fault names a fault that the drill caused during a planned switchover.
	Fault string `json:"fault,omitempty"`
	// LogMS is the time without writes according to the database's log (RTO), and ClientsMS according to all clients.
	// ApplicationsMS is that time for the clients that must first find the new primary.
	LogMS          float64 `json:"logMS"`
	ClientsMS      float64 `json:"clientsMS"`
	ApplicationsMS float64 `json:"applicationsMS"`
	// OwnMS is the time for which the switchover waited for the work of databases.
	OwnMS float64 `json:"ownMS"`
	// Reported is the loss according to the database's log (RPO), and Missing according to the drill's records.
	Reported *oracle.Loss   `json:"reported,omitempty"`
	Missing  oracle.Missing `json:"missing"`
	Parts    []Part         `json:"parts"`
}

// Part is a part of a member's step.
type Part struct {
	Member string  `json:"member"`
	Step   string  `json:"step"`
	Name   string  `json:"name"`
	MS     float64 `json:"ms"`
	// Own says that the database did this work, and that writes had to wait for it.
	Own bool `json:"own,omitempty"`
}

func buildBank(h *oracle.BankHistory) *Bank {
	if h == nil {
		return nil
	}
	records, out := oracle.NewBank(h), &Bank{}
	for _, t := range h.Transfers {
		switch t.Outcome {
		case oracle.Acknowledged:
			out.Acknowledged++
		case oracle.Refused:
			out.Refused++
		default:
			out.Unknown++
		}
	}
	for _, m := range h.Moves {
		move := StoreMove{
			Switchover: m.Switchover, Step: m.Step, Store: m.Store, From: m.From, To: m.To, Disaster: m.Disaster, Fault: m.Fault,
			LogMS: -1, ClientsMS: -1, ApplicationsMS: -1,
			OwnMS: millis(records.OwnTime(m.Switchover)), Reported: m.Loss, Missing: records.Missing(m),
		}
		if m.WithoutWrites != nil {
			move.LogMS = millis(*m.WithoutWrites)
		}
		if gap, known := records.Gap(m); known {
			move.ClientsMS = since(gap.From, gap.To)
		}
		if gap, known := records.ApplicationGap(m); known {
			move.ApplicationsMS = since(gap.From, gap.To)
		}
		for _, p := range m.Parts {
			move.Parts = append(move.Parts, Part{Member: p.Member, Step: p.Step, Name: p.Name, MS: millis(p.Took), Own: p.Own})
		}
		out.Moves = append(out.Moves, move)
	}
	for _, f := range h.Faults {
		clients, applications := records.Pauses(f)
		out.Faults = append(out.Faults, StoreFault{
			Name: f.Name, Store: f.Store, ClientsMS: millis(clients), ApplicationsMS: millis(applications),
		})
	}
	return out
}

// Cells returns the columns of the move's row in a table: the four times, the reported loss, and the missing transfers.
func (m StoreMove) Cells() []string {
	reported := "-"
	switch {
	case m.Reported == nil:
	case m.Reported.Uncounted != "":
		reported = "uncounted"
	default:
		reported = fmt.Sprint(m.Reported.Transactions)
	}
	return []string{
		wholeMS(m.LogMS), wholeMS(m.ClientsMS), wholeMS(m.ApplicationsMS), wholeMS(m.OwnMS),
		reported, m.Missing.String(), fmt.Sprint(m.Missing.Acknowledged),
	}
}

func wholeMS(ms float64) string {
	if ms < 0 {
		return "-"
	}
	return fmt.Sprintf("%.0f ms", ms)
}

// Lines returns the parts of the old and the new primary, with one line for each member.
func (m StoreMove) Lines() (lines []string) {
	for _, member := range slices.Compact([]string{m.From, m.To}) {
		var line strings.Builder
		step := ""
		for _, p := range m.Parts {
			if p.Member != member {
				continue
			}
			if p.Step != step {
				step = p.Step
				fmt.Fprintf(&line, "; %s: ", step)
			} else {
				line.WriteString(", ")
			}
			fmt.Fprintf(&line, "%s %.0f", p.Name, p.MS)
		}
		lines = append(lines, member+", in ms: "+cmp.Or(strings.TrimPrefix(line.String(), "; "), "no parts were reported"))
	}
	return lines
}

// text writes the moves as a table.
func (k *Bank) text(b *strings.Builder) {
	if k == nil {
		return
	}
	width := 18
	for _, m := range k.Moves {
		width = max(width, len(m.Switchover))
	}

	const row = "  %-*s %-6s %-13s %9s %9s %13s %10s %9s %11s %13s\n"
	fmt.Fprintf(b, "\n  %-*s %-39s %s\n", width+27, "", "time without writes (RTO)", "transactions lost (RPO)")
	fmt.Fprintf(b, row, width, "switchover", "store", "primary",
		"log", "clients", "applications", "databases", "reported", "missing", "acknowledged")
	for _, m := range k.Moves {
		c := m.Cells()
		fmt.Fprintf(b, row, width, m.Switchover, m.Store, m.From+" to "+m.To, c[0], c[1], c[2], c[3], c[4], c[5], c[6])
		for _, line := range m.Lines() {
			fmt.Fprintf(b, "       %s\n", line)
		}
	}
	fmt.Fprintf(b, "  transfers: %d acknowledged, %d refused, %d with an unknown outcome\n", k.Acknowledged, k.Refused, k.Unknown)

	if len(k.Faults) > 0 {
		const row = "  %-50s %-6s %9s %13s\n"
		fmt.Fprintf(b, "\n"+row, "longest time without writes", "store", "clients", "applications")
		for _, f := range k.Faults {
			fmt.Fprintf(b, row, f.Name, f.Store, f.Cells()[0], f.Cells()[1])
		}
	}
}
