package route

import (
	"fmt"
	"strings"
)

// Explanation describes how a key was routed. `pentad route explain -o json` prints it, so its JSON names must not change.
type Explanation struct {
	Unitization string `json:"unitization"`
	// Header is the header that carries the key. It is empty if there is only one shard.
	Header string `json:"header,omitempty"`
	Key    string `json:"key,omitempty"`
	// Rule is the rule that applied: override, lastDigits, modulo, crc32 or singleShard.
	Rule string `json:"rule"`
	// Detail explains the rule in words.
	Detail string `json:"detail"`
	Shards int    `json:"shards"`
	Shard  int    `json:"shard"`
	// Owner comes from the ownership map. It is nil without a map.
	Owner *Owner `json:"owner,omitempty"`
}

// Owner describes the range that contains the shard.
type Owner struct {
	From  int      `json:"from"`
	To    int      `json:"to"`
	Unit  string   `json:"unit"`
	Cells []string `json:"cells"`
	// State is Open or Frozen.
	State string `json:"state"`
	// Since is an epoch. It is a string because it has 64 bits.
	Since string `json:"since"`
}

// Explain tells which rule maps the key to its shard, and which unit owns the shard according to m, which may be nil. It fails with
// a *KeyError, or if the map has another number of shards.
func (t *Table) Explain(key string, m *Map) (Explanation, error) {
	shard, err := t.Shard(key)
	if err != nil {
		return Explanation{}, err
	}
	e := Explanation{Unitization: t.name, Header: t.header, Key: key, Shards: int(t.shards), Shard: shard}
	e.Rule, e.Detail = t.decided(key, shard)
	if m == nil {
		return e, nil
	}
	if m.Shards() != e.Shards {
		return Explanation{}, fmt.Errorf("ownership map of unitization %q: it has %d shards, but the rules have %d",
			t.name, m.Shards(), e.Shards)
	}
	r := m.Range(shard)
	e.Owner = &Owner{From: r.From, To: r.To, Unit: r.Unit, Cells: r.Cells, State: "Open", Since: fmt.Sprint(r.Since)}
	if r.Frozen {
		e.Owner.State = "Frozen"
	}
	return e, nil
}

func (t *Table) decided(key string, shard int) (rule, detail string) {
	if t.shards == 1 {
		return "singleShard", "the unitization has one shard"
	}
	if _, ok := t.overrides[key]; ok {
		return "override", fmt.Sprintf("an override gives key %s shard %d", key, shard)
	}
	if t.form != "" {
		return "crc32", fmt.Sprintf("the key's CRC-32 is %d, and that modulo %d is %d", checksum(key), t.shards, shard)
	}
	if t.digits == 0 {
		return "modulo", fmt.Sprintf("%s modulo %d is %d", key, t.shards, shard)
	}
	to := len(key) - t.skip
	from := to - t.digits + 1
	switch {
	case to < 1:
		return "lastDigits", fmt.Sprintf("the key has no digits before its last %d", t.skip)
	case from < 1:
		return "lastDigits", fmt.Sprintf("digits 1 to %d of %d, %s, with zeros before them", to, len(key), key[:to])
	case from == to:
		return "lastDigits", fmt.Sprintf("digit %d of %d, %s", to, len(key), key[to-1:to])
	}
	return "lastDigits", fmt.Sprintf("digits %d to %d of %d, %s", from, to, len(key), key[from-1:to])
}

// String formats the explanation as a table to read.
func (e Explanation) String() string {
	var b strings.Builder
	line := func(name, value string) { fmt.Fprintf(&b, "%-12s %s\n", name, value) }
	line("unitization", e.Unitization)
	if e.Shards > 1 {
		line("key", fmt.Sprintf("%s (header %s)", e.Key, e.Header))
	}
	line("rule", fmt.Sprintf("%s: %s", e.Rule, e.Detail))
	line("shard", fmt.Sprintf("%d of %d", e.Shard, e.Shards))
	if e.Owner != nil {
		line("range", fmt.Sprintf("%d-%d", e.Owner.From, e.Owner.To))
		line("unit", e.Owner.Unit)
		line("cells", strings.Join(e.Owner.Cells, ", "))
		line("state", fmt.Sprintf("%s since %s", e.Owner.State, e.Owner.Since))
	}
	return b.String()
}
