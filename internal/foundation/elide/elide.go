// Package elide shortens long lists in messages. Some of these messages are stored in the status of objects, so servers
// of different releases must produce the same text.
package elide

import (
	"fmt"
	"strings"
)

// More returns the phrase for n items that are left out, such as "and 3 more".
func More(n int) string {
	return fmt.Sprintf("and %d more", n)
}

// List joins up to limit names, and counts the rest: "a, b and 3 more".
func List(names []string, limit int) string {
	return Join(names[:min(len(names), limit)], len(names))
}

// Join is like List, for a caller that has already chosen which of total names to show.
func Join(shown []string, total int) string {
	text := strings.Join(shown, ", ")
	if total > len(shown) {
		text += " " + More(total-len(shown))
	}

	return text
}
