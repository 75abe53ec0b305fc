package orders

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/link"
)

// maintenanceLevel is the level of the first keepers that know maintenance.
const maintenanceLevel = 5

// findingsRecord converts a keeper's findings, and shortens them to the limits of the record. It leaves out the agent's own fields.
func findingsRecord(f link.Findings) *modelpb.StoreFindings {
	// A slow call must not look like a wrong clock, so the record has only the offset that the round trip can't explain.
	offset := bounded(f.ClockAhead.Abs() - f.RoundTrip/2)
	if f.ClockAhead < 0 {
		offset = -offset
	}
	record := &modelpb.StoreFindings{
		Version: clip(f.Version, model.MaxStoreName), Lineage: clip(f.Lineage, model.MaxStoreText), Instance: clip(f.Instance, model.MaxStoreText),
		LagMs: uint64(bounded(f.Lag).Milliseconds()), LagBytes: f.LagBytes, ClockAheadMs: offset.Milliseconds(),
		Open: f.Open, Doing: clip(f.Doing, model.MaxStoreText),
	}
	if f.Level < maintenanceLevel {
		f.Checks = append(slices.Clip(f.Checks), fence.Check{
			Name: fence.CheckKeeper, Light: fence.Yellow, Finding: "the keeper is of an earlier release, which knows no maintenance",
			Remedy: "upgrade Pentad on the member's machine, and restart the keeper",
		})
	}
	for _, c := range f.Checks {
		record.Checks = append(record.Checks, &modelpb.StoreCheck{
			Name: cmp.Or(clip(c.Name, model.MaxStoreName), "unnamed"), Light: lightOf(c.Light),
			Finding: clip(c.Finding, model.MaxStoreText), Remedy: clip(c.Remedy, model.MaxStoreText),
		})
	}
	if len(record.Checks) > model.MaxStoreChecks { // keep the worst ones
		slices.SortStableFunc(record.Checks, func(a, b *modelpb.StoreCheck) int { return cmp.Compare(b.Light, a.Light) })
		record.Checks = record.Checks[:model.MaxStoreChecks]
	}
	for _, m := range lastOf(f.Moves, model.MaxStoreMoves) {
		record.Moves = append(record.Moves, moveRecord(m))
	}
	names := slices.Sorted(maps.Keys(f.Settings))
	for _, name := range names[:min(len(names), model.MaxStoreSettings)] {
		record.Settings = append(record.Settings, &modelpb.StoreSetting{Name: clip(name, model.MaxStoreName), Value: settingValue(f.Settings[name])})
	}
	return record
}

// settingValue shortens a value that the record can't hold. It appends a hash, so that values that differ still do.
func settingValue(value string) string {
	if clip(value, model.MaxStoreText) == value {
		return value
	}
	sum := sha256.Sum256([]byte(value))
	return fmt.Sprintf("%s... (SHA-256 %x)", clip(value, model.MaxStoreName), sum[:8])
}

// lightOf treats an unknown light as red.
func lightOf(light fence.Light) modelpb.StoreLight {
	switch light {
	case fence.Green:
		return modelpb.StoreLight_STORE_LIGHT_GREEN
	case fence.Yellow:
		return modelpb.StoreLight_STORE_LIGHT_YELLOW
	}
	return modelpb.StoreLight_STORE_LIGHT_RED
}

func moveRecord(m fence.Move) *modelpb.StoreMove {
	move := &modelpb.StoreMove{
		Switchover: clip(m.Switchover, model.MaxStoreText), SwitchoverUid: clip(m.UID, model.MaxStoreName), EndedUnixMs: unixMicro(m.Ended) / 1000,
	}
	for _, p := range lastOf(m.Parts, model.MaxStoreParts) {
		move.Parts = append(move.Parts, &modelpb.StorePart{
			Action: p.Action.String(), Name: clip(p.Name, model.MaxStoreName), TookUs: uint64(bounded(p.Took).Microseconds()),
		})
	}
	if m.Pause != nil {
		move.LastCommitUnixUs, move.OpenedUnixUs = unixMicro(m.Pause.LastCommit), unixMicro(m.Pause.Opened)
	}
	if l := m.Loss; l != nil {
		move.Loss = &modelpb.StoreLoss{
			Token: l.Token, Transactions: l.Transactions, Bytes: l.Bytes, FirstUnixUs: unixMicro(l.First), LastUnixUs: unixMicro(l.Last),
			Uncounted: clip(l.Uncounted, model.MaxStoreText), Saved: clip(l.Saved, model.MaxStoreText), Compared: l.Compared,
		}
	}
	return move
}

func lastOf[T any](all []T, most int) []T { return all[max(len(all)-most, 0):] }

func bounded(d time.Duration) time.Duration { return min(max(d, 0), model.MaxStoreTime) }

// unixMicro returns 0 for the zero time.
func unixMicro(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMicro()
}

// clip returns a text as one line of at most the given number of bytes.
func clip(text string, most int) string {
	text = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text)
	return strings.ToValidUTF8(text[:min(len(text), most)], "")
}
