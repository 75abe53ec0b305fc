package oracle

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// span is a range of transaction numbers that includes both ends.
type span struct{ first, last uint64 }

// set is a GTID set. Its keys are a server's UUID, or "UUID:tag". The spans of a key are sorted, and neither overlap nor touch. No method
// changes a set. See "GTID Format and Storage" in MySQL's manual.
type set map[string][]span

var (
	uuidPattern = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)
	tagPattern  = regexp.MustCompile(`^[a-z_][a-z0-9_]{0,31}$`)
)

func parseSet(text string) (set, error) {
	s := set{}
	for _, entry := range strings.Fields(strings.ToLower(strings.ReplaceAll(text, ",", " "))) {
		uuid, rest, _ := strings.Cut(entry, ":")
		if !uuidPattern.MatchString(uuid) {
			return nil, fmt.Errorf("GTID set: %.80q must begin with a UUID", entry)
		}
		key := uuid
		for part := range strings.SplitSeq(rest, ":") {
			if tagPattern.MatchString(part) {
				key = uuid + ":" + part
				continue
			}
			from, to, isRange := strings.Cut(part, "-")
			if !isRange {
				to = from
			}
			first, err1 := strconv.ParseUint(from, 10, 63)
			last, err2 := strconv.ParseUint(to, 10, 63)
			if err1 != nil || err2 != nil || first == 0 || last < first {
				return nil, fmt.Errorf("GTID set: %.80q must be a tag, a positive number or a range", part)
			}
			s[key] = append(s[key], span{first, last})
		}
	}
	return set{}.plus(s), nil
}

func (s set) String() string {
	var entries []string
	for _, key := range slices.Sorted(maps.Keys(s)) {
		entry := []byte(key)
		for _, p := range s[key] {
			if entry = fmt.Appendf(entry, ":%d", p.first); p.last > p.first {
				entry = fmt.Appendf(entry, "-%d", p.last)
			}
		}
		entries = append(entries, string(entry))
	}
	return strings.Join(entries, ",")
}

func (s set) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

func (s *set) UnmarshalText(text []byte) (err error) {
	*s, err = parseSet(string(text))
	return err
}

// plus returns the union. The spans of other may be in any order.
func (s set) plus(other set) set {
	sum := set{}
	maps.Copy(sum, s)
	for key, spans := range other {
		all := slices.Concat(s[key], spans)
		slices.SortFunc(all, func(a, b span) int { return cmp.Compare(a.first, b.first) })
		merged := all[:1]
		for _, p := range all[1:] {
			if end := &merged[len(merged)-1]; p.first <= end.last+1 {
				end.last = max(end.last, p.last)
			} else {
				merged = append(merged, p)
			}
		}
		sum[key] = merged
	}
	return sum
}

func (s set) minus(other set) set {
	rest := set{}
	for key, spans := range s {
		for _, p := range spans {
			for _, cut := range other[key] {
				if cut.last < p.first || cut.first > p.last {
					continue
				}
				if cut.first > p.first {
					rest[key] = append(rest[key], span{p.first, cut.first - 1})
				}
				p.first = cut.last + 1
			}
			if p.first <= p.last {
				rest[key] = append(rest[key], p)
			}
		}
	}
	return rest
}

// covers reports whether s has all transactions of other.
func (s set) covers(other set) bool { return len(other.minus(s)) == 0 }

func (s set) has(key string, number uint64) bool {
	return slices.ContainsFunc(s[key], func(p span) bool { return p.first <= number && number <= p.last })
}

// from returns the transactions with a server's UUID, under any tag.
func (s set) from(uuid string) set {
	part := maps.Clone(s)
	maps.DeleteFunc(part, func(key string, _ []span) bool { return key != uuid && !strings.HasPrefix(key, uuid+":") })
	return part
}

func (s set) count() (n uint64) {
	for _, spans := range s {
		for _, p := range spans {
			n += p.last - p.first + 1
		}
	}
	return n
}
