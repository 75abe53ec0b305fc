package route

import (
	"fmt"
	"hash/crc32"
)

// Tables holds the compiled rules of several Unitizations. They are found by the name of a service.
type Tables struct {
	byService     map[string]*Table
	byUnitization map[string]*Table
}

// Compile compiles the rules of several Unitizations. It fails with a *RulesError, also if a Unitization occurs twice or a service
// belongs to two of them.
func Compile(rules []Rules) (*Tables, error) {
	t := &Tables{byService: map[string]*Table{}, byUnitization: map[string]*Table{}}
	for _, r := range rules {
		table, err := CompileTable(r)
		if err != nil {
			return nil, err
		}
		if t.byUnitization[r.Unitization] != nil {
			return nil, &RulesError{r.Unitization, "unitization", r.Unitization, "is there twice"}
		}
		t.byUnitization[r.Unitization] = table
		for _, s := range r.Services {
			if other := t.byService[s.Name]; other != nil {
				return nil, &RulesError{r.Unitization, "services", s.Name, fmt.Sprintf("is in unitization %q already", other.name)}
			}
			t.byService[s.Name] = table
		}
	}
	return t, nil
}

// Service returns the table of the Unitization that the service belongs to, or nil if it belongs to none.
func (t *Tables) Service(name string) *Table { return t.byService[name] }

// Unitization returns the table of a Unitization, or nil if there is none with this name.
func (t *Tables) Unitization(name string) *Table { return t.byUnitization[name] }

// Table is the compiled rules of one Unitization.
type Table struct {
	name   string
	header string
	shards uint64
	// form is empty unless the function is CRC32.
	form Form
	// digits is the number of digits that LastDigits uses. It is 0 for the other functions.
	digits, skip int
	overrides    map[string]int
	methods      map[string]*Methods
	keys         Rules
}

// CompileTable compiles the rules of one Unitization. It fails with a *RulesError.
func CompileTable(r Rules) (*Table, error) {
	if err := r.Validate(); err != nil {
		return nil, err
	}
	t := &Table{name: r.Unitization, header: r.Header, shards: uint64(r.Shards), form: r.Form, methods: map[string]*Methods{}}
	t.keys = r
	t.keys.Overrides, t.keys.Services = nil, nil
	if r.Shards > 1 && r.Function == LastDigits {
		t.digits, t.skip = zeros(r.Shards), r.Skip
	}
	if r.Shards > 1 && len(r.Overrides) > 0 {
		t.overrides = make(map[string]int, len(r.Overrides))
		for key, shard := range r.Overrides {
			t.overrides[key] = shard
		}
	}
	for _, s := range r.Services {
		if t.methods[s.Name] != nil {
			return nil, &RulesError{r.Unitization, "services", s.Name, "is there twice"}
		}
		methods, err := CompileMethods(s.Reads)
		if err != nil {
			return nil, err
		}
		t.methods[s.Name] = methods
	}
	return t, nil
}

// Unitization returns the name of the Unitization.
func (t *Table) Unitization() string { return t.name }

// Shards returns the number of shards. With one shard, requests need no key.
func (t *Table) Shards() int { return int(t.shards) }

// Header returns the header that carries the key. It is empty if there is only one shard.
func (t *Table) Header() string { return t.header }

// Keys returns the rules without their overrides and services.
func (t *Table) Keys() Rules { return t.keys }

// Methods returns the methods of a service. It returns nil, which makes every method a write, if the service does not belong to
// this Unitization.
func (t *Table) Methods(service string) *Methods { return t.methods[service] }

// Shard maps a key to its shard. It fails with a *KeyError.
func (t *Table) Shard(key string) (int, error) {
	if t.shards == 1 {
		return 0, nil
	}
	if t.overrides != nil {
		if shard, ok := t.overrides[key]; ok {
			return shard, nil
		}
	}
	switch {
	case t.digits > 0:
		if shard, ok := lastDigits(key, t.skip, t.digits); ok {
			return shard, nil
		}
	case t.form == "":
		if shard, ok := remainder(key, t.shards); ok {
			return int(shard), nil
		}
	case spellings[t.form].accepts(key):
		return int(checksum(key) % t.shards), nil
	}
	return 0, &KeyError{Unitization: t.name, Header: t.header, Key: key, Form: t.form}
}

func checksum(key string) uint64 { return uint64(crc32.ChecksumIEEE([]byte(key))) }

// KeyError reports a key that can't be mapped to a shard.
type KeyError struct {
	Unitization, Header, Key string
	// Form is the spelling that the key must have. It is empty if keys are decimal.
	Form Form
}

func (e *KeyError) Error() string {
	if e.Form != "" {
		return fmt.Sprintf("key of unitization %q (header %s): %.80q: must be %s", e.Unitization, e.Header, e.Key, e.Form.Description())
	}
	if e.Key == "" {
		return fmt.Sprintf("key of unitization %q (header %s): is empty: must be a decimal id, as in 1203456",
			e.Unitization, e.Header)
	}
	at := 0
	for at < len(e.Key)-1 && e.Key[at] >= '0' && e.Key[at] <= '9' {
		at++
	}
	return fmt.Sprintf(
		"key of unitization %q (header %s): %.80q: has %q at byte %d: must be a decimal id, digits 0 to 9 only",
		e.Unitization, e.Header, e.Key, e.Key[at], at)
}
