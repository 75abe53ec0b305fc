// Package dubbo translates between Dubbo's entries in a registry and instances. It is pure. The adapters for Nacos, Redis and ZooKeeper use it.
package dubbo

import (
	"fmt"
	"strings"
	"unicode"
)

// Name identifies what a consumer calls. Group and version are part of it, because a consumer accepts only providers with the same ones (rule 2).
type Name struct {
	Group, Interface, Version string
}

// ParseName reads a native name, which has the form of Dubbo's service key: [group/]interface[:version].
func ParseName(text string) (Name, error) {
	var n Name
	rest := text
	if i := strings.LastIndexByte(text, '/'); i >= 0 {
		n.Group, rest = text[:i], text[i+1:]
	}
	n.Interface, n.Version, _ = strings.Cut(rest, ":")
	if strings.Trim(n.Interface, ".") == "" || n.String() != text {
		return Name{}, fmt.Errorf("%.300q is not a name of Dubbo: it must have the form [group/]interface[:version]", text)
	}
	return n, nil
}

// String returns the native name.
func (n Name) String() string {
	text := n.Interface
	if n.Group != "" {
		text = n.Group + "/" + text
	}
	if n.Version != "" {
		text += ":" + n.Version
	}
	return text
}

// plain reports whether text can stand in a URL. Dubbo doesn't escape the parts of a URL, and it reads * as "any".
func plain(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool {
		return r == unicode.ReplacementChar || !unicode.IsGraphic(r) || unicode.IsSpace(r) || strings.ContainsRune("?&=#%+@*", r)
	})
}
