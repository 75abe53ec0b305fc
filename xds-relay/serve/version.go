package serve

import (
	"encoding/binary"
	"encoding/hex"
	"strconv"
	"strings"
)

// version returns the highest since in the exact set that the stream requests, followed by a hash of the set (rule 6). Hashes have
// no order, but epochs do (rule 7). The caller holds the table's read lock.
func (s *core) version(sub *subscription) string {
	return versionOf(s.weighed(sub))
}

func versionOf(since, sum uint64) string {
	out := append(strconv.AppendUint(make([]byte, 0, 40), since, 10), '.')
	return string(hex.AppendEncode(out, binary.BigEndian.AppendUint64(nil, sum)))
}

// weighed returns the highest since and the sum of the weights of the exact set that the stream requests. The caller holds the
// table's read lock.
func (s *core) weighed(sub *subscription) (since, sum uint64) {
	sh := s.table.shelves[sub.kind.url]
	switch {
	case s.cfg.faults.versionWithoutSet:
		return 0, sh.sum
	case len(sub.kept) > 0:
		for _, res := range sub.sent {
			since, sum = max(since, res.since), sum+res.weight
		}
		return since, sum
	case s.selects(sub.kind.url):
		for _, res := range s.all(sub, sh) {
			sum += res.weight
		}
		return 0, sum
	case !sub.wildcard && sub.set != nil:
		since, sum = sub.set.since, sub.set.sum
	case sub.wildcard:
		since, sum = sh.highest(), sh.sum
		if sub.set == nil {
			break
		}
		for _, name := range sub.set.names {
			if e := sh.entries[name]; !e.live {
				since, sum = max(since, e.res.since), sum+e.res.weight
			}
		}
	}
	for id, res := range s.inbox.exceptions {
		if id.url == sub.kind.url && (sub.wildcard || sub.set.has(id.name)) {
			sum += res.weight - sh.entries[id.name].res.weight
		}
	}
	return since, sum
}

// sinceOf returns the since in a version that a client shows. It returns 0 for versions that no relay of this kind wrote: those of
// other servers, garbage, and versions from before there were epochs.
func sinceOf(version string) uint64 {
	first, sum, ok := strings.Cut(version, ".")
	if !ok || len(sum) != 16 || strings.Trim(sum, "0123456789abcdef") != "" {
		return 0
	}
	since, err := strconv.ParseUint(first, 10, 64)
	if err != nil || strconv.FormatUint(since, 10) != first {
		return 0
	}
	return since
}
