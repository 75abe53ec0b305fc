package render

import (
	_ "embed"
	"fmt"
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/internal/foundation/mark"
)

// headerWantedMark keeps the credential of a request from outside, until the front has checked it.
const headerWantedMark = "pentad-wanted-mark"

//go:embed gatewaymark.lua
var markScript string

// markTables returns the Lua tables for markScript. They are in the front, so a load test changes no listener.
func markTables(services []catalog.Public) string {
	var out strings.Builder
	fmt.Fprintf(&out, "local mark = {header = %s, wanted = %s, prefix = %s, length = %d}\n",
		luaString(mark.Header), luaString(headerWantedMark), luaString(mark.Prefix), mark.Length)
	out.WriteString("local credentials = {\n")
	for _, s := range services {
		if s.CredentialSHA256 != "" {
			fmt.Fprintf(&out, "[%s] = %s,\n", luaString(s.Service), luaString(s.CredentialSHA256))
		}
	}
	out.WriteString("}\n")
	return out.String()
}

// reservedField returns the field that markScript needs in the Lua table of a Unitization with reserved keys.
func reservedField(keys *v1alpha1.ReservedKeys) string {
	if keys == nil {
		return ""
	}
	return fmt.Sprintf(", reserved = {prefix = %s, length = %d}", luaString(keys.Prefix), keys.Length)
}
