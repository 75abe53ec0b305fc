package route

import (
	"fmt"
	"strings"
)

// MaxShards is the highest number of shards that a Unitization may have.
const MaxShards = 16384

// Function selects how a key is mapped to a shard.
type Function int

const (
	// LastDigits uses the last digits of a decimal key, as many as Shards has zeros, after leaving out the last Skip digits.
	LastDigits Function = iota + 1
	// Modulo uses the remainder of a decimal key divided by Shards.
	Modulo
	// CRC32 uses the remainder of the key's CRC-32 (IEEE, as in zlib) divided by Shards. The key must have the Form.
	CRC32
)

// String returns the name that a Unitization's spec uses.
func (f Function) String() string {
	switch f {
	case LastDigits:
		return "LastDigits"
	case Modulo:
		return "Modulo"
	case CRC32:
		return "CRC32"
	}
	return fmt.Sprintf("Function(%d)", int(f))
}

// Rules contains the routing rules of one Unitization.
type Rules struct {
	Unitization string
	// Shards is 1 to MaxShards, and a power of ten for LastDigits. With one shard, requests need no key.
	Shards int
	// Header is the metadata key or HTTP header that carries the sharding key, in lower case. It is empty if Shards is 1.
	Header   string
	Function Function
	// Skip is the number of digits at the end of the key that LastDigits leaves out.
	Skip int
	// Overrides maps single keys, as they are sent, to a shard.
	Overrides map[string]int
	// Services lists the services of the units. A service belongs to at most one Unitization.
	Services []Service
	// Form is the spelling of the keys of CRC32.
	Form Form
	// Reserved describes the keys of load tests.
	Reserved Reserved
}

// Service is a service with its methods that only read.
type Service struct {
	Name string
	// Reads lists methods in the form that CompileMethods takes.
	Reads []string
}

// RulesError reports a mistake in rules. Field is the path of the field below the rules of the Unitization.
type RulesError struct {
	Unitization, Field string
	Value              any
	Want               string
}

func (e *RulesError) Error() string {
	return fmt.Sprintf("rules of unitization %q: %s: %v: %s", e.Unitization, e.Field, e.Value, e.Want)
}

// Validate returns a *RulesError for the first mistake.
func (r Rules) Validate() error {
	wrong := func(field string, value any, want string) error {
		return &RulesError{Unitization: r.Unitization, Field: field, Value: value, Want: want}
	}
	switch {
	case r.Unitization == "":
		return wrong("unitization", `""`, "is required")
	case r.Shards < 1 || r.Shards > MaxShards:
		return wrong("shards", r.Shards, fmt.Sprintf("must be 1 to %d", MaxShards))
	}
	if err := r.validateKey(wrong); err != nil {
		return err
	}
	for key, shard := range r.Overrides {
		field := fmt.Sprintf("overrides[%q]", key)
		switch {
		case key == "":
			return wrong(field, shard, "the key must not be empty")
		case spellings[r.Form] != nil && !spellings[r.Form].accepts(key):
			return wrong(field, shard, "the key must be "+r.Form.Description())
		case shard < 0 || shard >= r.Shards:
			return wrong(field, shard, fmt.Sprintf("must be 0 to %d", r.Shards-1))
		}
	}
	for i, s := range r.Services {
		if s.Name == "" {
			return wrong(fmt.Sprintf("services[%d].name", i), `""`, "is required")
		}
		if _, err := CompileMethods(s.Reads); err != nil {
			return fmt.Errorf("rules of unitization %q: services[%s].%w", r.Unitization, s.Name, err)
		}
	}
	return nil
}

func (r Rules) validateKey(wrong func(string, any, string) error) error {
	if r.Shards == 1 {
		return nil
	}
	switch {
	case r.Header == "" || r.Header != strings.ToLower(r.Header):
		return wrong("header", fmt.Sprintf("%q", r.Header), "must be a header's name in lower case")
	case r.Function != LastDigits && r.Function != Modulo && r.Function != CRC32:
		return wrong("function", r.Function, "must be LastDigits or Modulo for decimal keys, or CRC32")
	case r.Function == CRC32 && spellings[r.Form] == nil:
		return wrong("form", fmt.Sprintf("%q", r.Form), fmt.Sprintf("must be one of %v", Forms()))
	case r.Function != CRC32 && r.Form != "":
		return wrong("form", r.Form, "is for CRC32 only")
	case r.Function == LastDigits && zeros(r.Shards) == 0:
		return wrong("shards", r.Shards, "must be a power of ten for LastDigits")
	case r.Skip < 0:
		return wrong("skip", r.Skip, "must not be negative")
	case r.Skip > 0 && r.Function != LastDigits:
		return wrong("skip", r.Skip, "is for LastDigits only")
	}
	return nil
}

// zeros returns the number of zeros of a power of ten, and 0 for every other number.
func zeros(n int) int {
	count := 0
	for ; n > 1; n /= 10 {
		if n%10 != 0 {
			return 0
		}
		count++
	}
	return count
}
