package identity

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

const maxUsername = 200

// ValidateUsername returns an error for a name that could not be revoked or denied, or that Kubernetes' libraries reserve.
func ValidateUsername(name string) error {
	odd := func(r rune) bool { return r == '/' || r == ' ' || r == utf8.RuneError || !unicode.IsPrint(r) }
	if strings.Trim(name, ".") == "" || len(name) > maxUsername || strings.ContainsFunc(name, odd) || strings.HasPrefix(name, "system:") {
		return fmt.Errorf(`the username %.80q must have 1 to %d bytes, no space or slash, and must not begin with "system:"`, name, maxUsername)
	}
	return nil
}

// AdmitUser is Admit for a user with a token. Revoking the operator of that name refuses all the user's tokens, also later ones.
// Case is ignored, because providers may spell one address in several ways.
func (r *Register) AdmitUser(name string, end func()) (done func(), err error) {
	operator := ID{Role: RoleOperator, Name: strings.ToLower(name)}.RoleName()
	refusal := func() error {
		if why, ok := r.lockedOutUsers()[operator]; ok {
			return fmt.Errorf("user %s: %w: %s", name, ErrRevoked, why)
		}
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := refusal(); err != nil {
		return nil, err
	}
	return r.track(&use{refusal: refusal, end: end}), nil
}

// lockedOutUsers returns the reason for each revoked or denied identity, by its name in lower case. It requires r.mu.
func (r *Register) lockedOutUsers() map[string]string {
	if r.lockedOut != nil {
		return r.lockedOut
	}
	r.lockedOut = map[string]string{}
	for name, k := range r.known {
		if k.Revoked > 0 {
			r.lockedOut[strings.ToLower(name)] = "it is listed as " + name
		}
	}
	for name := range r.denied {
		r.lockedOut[strings.ToLower(name)] = name + " is in the file of denied identities"
	}
	return r.lockedOut
}
