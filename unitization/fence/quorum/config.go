package quorum

import (
	"errors"
	"fmt"
	"strings"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/fence/access"
)

const (
	// keyFolder and the store's name form the default key.
	keyFolder = "/pentad/stores/"
	// maxText limits keys and the names of roles, in bytes.
	maxText = 255
)

// Config is the block quorum in a keeper's file. Key and Writers must be the same at all members.
type Config struct {
	// Endpoint is host:port of this member's listener for clients. It must not lead to other members.
	Endpoint string `json:"endpoint"`
	// Login is the driver's account. With Writers, the user needs the role root.
	access.Login
	// Key contains the token and the state. Empty: /pentad/stores/STORE.
	Key string `json:"key,omitempty"`
	// Writers makes a fence revoke the permission to write. Without it, a fence stops only transactions that compare the key.
	Writers *Writers `json:"writers,omitempty"`
}

// Writers names the users that may write only while the store is open.
type Writers struct {
	// Role is a role that all these users have. None of their roles may allow writes below Prefix.
	Role string `json:"role"`
	// Prefix is the beginning of all keys that they write.
	Prefix string `json:"prefix"`
}

// Validate returns an error for each wrong field. It reads no file.
func (c Config) Validate() error {
	errs := append(c.Login.Problems(""), process.Address("endpoint", c.Endpoint))
	refuse := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if len(c.Key) > maxText {
		refuse("key: has %d bytes, but may have at most %d", len(c.Key), maxText)
	}
	w := c.Writers
	if w == nil {
		return errors.Join(errs...)
	}
	if c.PasswordFile == "" {
		refuse("passwordFile: must be set with writers, for a user that has the role root")
	}
	if w.Role == "" || w.Role == rootRole || len(w.Role) > maxText {
		refuse("writers.role: %q must be the role of the applications' users, not root, with at most %d bytes", w.Role, maxText)
	}
	inFolder := strings.HasPrefix(keyFolder, w.Prefix) || strings.HasPrefix(w.Prefix, keyFolder)
	switch {
	case w.Prefix == "" || len(w.Prefix) > maxText:
		refuse("writers.prefix: must have 1 to %d bytes, such as /orders/", maxText)
	case strings.HasPrefix(c.Key, w.Prefix) || c.Key == "" && inFolder:
		refuse("writers.prefix: %q would let writers change the key with the token: choose another prefix, or set key", w.Prefix)
	}
	return errors.Join(errs...)
}
