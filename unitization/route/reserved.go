package route

import (
	"bytes"
	"strings"
)

// Reserved describes the keys of load tests: they begin with Prefix, and have Length bytes. The zero value reserves none.
type Reserved struct {
	Prefix string
	Length int
}

// IsReserved reports whether a key belongs to load tests. Leading zeros of a decimal key don't count, because 007 and 7 are one user.
func (r Rules) IsReserved(key string) bool {
	if r.Function != CRC32 {
		key = strings.TrimLeft(key, "0")
	}
	return r.Reserved.Prefix != "" && len(key) == r.Reserved.Length && strings.HasPrefix(key, r.Reserved.Prefix)
}

// ReservedKey returns the reserved key with the number n, or an empty string if no keys are reserved. Consecutive decimal keys go through
// the shards in turn, and CRC32 scatters them. Keys repeat when n has more digits than fit behind the prefix.
func (r Rules) ReservedKey(n uint64) string {
	if r.Reserved.Prefix == "" {
		return ""
	}
	key := bytes.Repeat([]byte{'0'}, r.Reserved.Length)
	if r.Form == UUID {
		copy(key, "00000000-0000-0000-0000-000000000000")
	}
	fixed := copy(key, r.Reserved.Prefix)
	for i := len(key) - 1 - r.Skip; i >= fixed && n > 0; i-- {
		if key[i] != '-' {
			key[i], n = '0'+byte(n%10), n/10
		}
	}
	return string(key)
}
