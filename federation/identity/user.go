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
func (r *Register) AdmitUser(name string, end func()) (done func(), err error) {
	operator := ID{Role: RoleOperator, Name: name}.RoleName()
	refusal := func() error {
		if r.denied[operator] {
			return fmt.Errorf("user %s: %w: %s is in the file of denied identities", name, ErrRevoked, operator)
		}
		if r.known[operator].Revoked > 0 {
			return fmt.Errorf("user %s: %w", name, ErrRevoked)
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
