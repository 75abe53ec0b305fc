package console

import (
	"fmt"
	"slices"
	"strings"
)

const (
	// shortList limits a list that has no pages, and shortNotes the sentences about one thing.
	shortList, shortNotes = 20, 3
	// maxBrief limits a sentence in a long table, in bytes.
	maxBrief = 300
)

// sortedByTone returns a copy with the problems first.
func sortedByTone[T any](all []T, toneOf func(T) tone) []T {
	return slices.SortedStableFunc(slices.Values(all), func(a, b T) int { return worstFirst(toneOf(a), toneOf(b)) })
}

func countTones[T any](all []T, toneOf func(T) tone) map[tone]int {
	count := map[tone]int{}
	for _, one := range all {
		count[toneOf(one)]++
	}
	return count
}

func brief(text string) string {
	if len(text) > maxBrief {
		return strings.ToValidUTF8(text[:maxBrief], "") + "…"
	}
	return text
}

func percentage(share float64) string {
	return strings.TrimSuffix(fmt.Sprintf("%.1f", 100*share), ".0") + "%"
}
