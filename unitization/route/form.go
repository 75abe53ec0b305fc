package route

import (
	"maps"
	"slices"
)

// Form is the canonical spelling of the keys of CRC32, with the name that a Unitization's spec uses. Another spelling of the same id would
// have another shard, so it is refused.
type Form string

// The forms. Description defines each.
const (
	UUID          Form = "UUID"
	Hex           Form = "Hex"
	Lowercase     Form = "Lowercase"
	Uppercase     Form = "Uppercase"
	CaseSensitive Form = "CaseSensitive"
)

// Forms returns the forms that this version knows, sorted.
func Forms() []Form { return slices.Sorted(maps.Keys(spellings)) }

// Description completes the sentence "a key must be". It is empty for an unknown form.
func (f Form) Description() string {
	if s := spellings[f]; s != nil {
		return s.description
	}
	return ""
}

// spelling defines a Form.
type spelling struct {
	allowed           [256]bool
	shortest, longest int
	// hyphens has a bit for each position that must have a hyphen.
	hyphens     uint64
	description string
}

const (
	hexDigits = "0123456789abcdef"
	small     = "abcdefghijklmnopqrstuvwxyz"
	capitals  = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	// signs lacks what separates, quotes or escapes values in headers, cookies and paths.
	signs     = "-_.@:|+="
	caseless  = "0123456789" + signs
	andOthers = ", digits and the signs " + signs
)

var spellings = map[Form]*spelling{
	UUID: {alphabet(hexDigits), 36, 36, 1<<8 | 1<<13 | 1<<18 | 1<<23,
		"a UUID in lower case with hyphens, as in 3f2b8c1e-7a4d-4e09-b5c6-0d91e8a7f234"},
	Hex:           {alphabet(hexDigits), 16, 256, 0, "16 to 256 hexadecimal digits in lower case"},
	Lowercase:     {alphabet(small + caseless), 1, 256, 0, "1 to 256 characters: letters a to z" + andOthers},
	Uppercase:     {alphabet(capitals + caseless), 1, 256, 0, "1 to 256 characters: letters A to Z" + andOthers},
	CaseSensitive: {alphabet(small + capitals + caseless), 1, 256, 0, "1 to 256 characters: letters a to z and A to Z" + andOthers},
}

func alphabet(characters string) (allowed [256]bool) {
	for _, c := range characters {
		allowed[c] = true
	}
	return allowed
}

func (s *spelling) accepts(key string) bool {
	if len(key) < s.shortest || len(key) > s.longest {
		return false
	}
	for i := range len(key) {
		if hyphen := s.hyphens>>i&1 == 1; hyphen && key[i] != '-' || !hyphen && !s.allowed[key[i]] {
			return false
		}
	}
	return true
}
