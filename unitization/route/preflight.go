package route

import (
	"slices"
	"strings"
)

// PreflightHeaders returns the headers that a preflight has, and those that it lacks.
func PreflightHeaders() (present, absent []string) {
	return []string{"origin", "access-control-request-method"},
		append(OverrideHeaders(), "x-pentad-shard", "authorization", "cookie", "content-type", "transfer-encoding", "upgrade")
}

// Preflight reports whether a request is a CORS preflight without a shard, which is a read without a declaration. The arguments are those of
// ReadRequest. Browsers send preflights without credentials and without a body (Fetch Standard, "CORS-preflight fetch"). Any other OPTIONS
// request stays a write, because a handler may ignore the method.
func Preflight(method, target string, header func(name string) []string) bool {
	if method != "OPTIONS" {
		return false
	}
	present, absent := PreflightHeaders()
	return !slices.ContainsFunc(present, func(name string) bool { return len(header(name)) == 0 }) &&
		!slices.ContainsFunc(absent, func(name string) bool { return len(header(name)) > 0 }) &&
		!slices.ContainsFunc(header("content-length"), func(length string) bool { return length != "0" }) &&
		!strings.ContainsFunc(target, func(c rune) bool { return c < '!' || c > '~' }) && !overridingTarget.MatchString(target)
}
