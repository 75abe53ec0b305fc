package route

import (
	"regexp"
	"slices"
	"strings"
)

// WebSocket is the Method of an HTTPRead for WebSockets. GET doesn't include them, because their messages may write.
const WebSocket = "WEBSOCKET"

// HTTPRead is a declared read of HTTP, such as GET /api/v1/orders/*.
type HTTPRead struct {
	// Method is GET, OPTIONS, POST or WebSocket.
	Method string
	// Path may have * for one segment, and end with ** for any rest.
	Path string
}

// maxHTTPRead is the longest entry. Envoy takes no longer template.
const maxHTTPRead = 256

var httpReadForm = regexp.MustCompile(`^(GET|OPTIONS|POST|WEBSOCKET) /((\*|\.?[\w~:@-][\w.~:@-]*)(/|$))*(\*\*)?$`)

// ParseHTTPRead returns false if an entry is not a read of HTTP.
func ParseHTTPRead(entry string) (HTTPRead, bool) {
	method, path, _ := strings.Cut(entry, " ")
	return HTTPRead{method, path}, len(entry) <= maxHTTPRead && httpReadForm.MatchString(entry)
}

// Methods returns the methods that requests may have.
func (r HTTPRead) Methods() []string {
	switch r.Method {
	case "GET":
		return []string{"GET", "HEAD"}
	case WebSocket:
		return []string{"GET"}
	}
	return []string{r.Method}
}

func (r HTTPRead) matches(path string) bool {
	more := true
	for want := range strings.SplitSeq(r.Path, "/") {
		if !more || want == "**" {
			return more
		}
		var segment string
		if segment, path, more = strings.Cut(path, "/"); segment != want && (want != "*" || segment == "") {
			return false
		}
	}
	return !more
}

// PlainTarget is a regular expression for a path with its query that every server divides into the same segments. The path has no
// backslash and no semicolon, and no escape for these, a slash, a dot, a percent sign or a control character.
const PlainTarget = `(?:[!$&-:=@-Z_a-z~]|%(?:[46-9a-fA-F]|2[0-46-9a-dA-D]|3[0-9aAc-fC-F]|5[0-9abd-fABD-F]))*(?:\?[!-~]*)?`

// OverridingTarget is a regular expression for plain targets whose query has _method, with which frameworks replace the method. It also
// finds escaped spellings: the names of parameters that have an escaped letter or _.
const OverridingTarget = `[!-~]*[?&;](?:[_.]method=|[\w.]*%(?:2[eE]|5[fF]|6|74))[!-~]*`

// OverrideHeaders returns the headers with which frameworks replace the method or the path.
func OverrideHeaders() []string {
	return []string{"x-http-method-override", "x-http-method", "x-method-override", "x-original-url", "x-rewrite-url"}
}

var (
	plainTarget      = regexp.MustCompile("^" + PlainTarget + "$")
	overridingTarget = regexp.MustCompile("^" + OverridingTarget + "$")
)

// ReadRequest reports whether an HTTP request is declared as a read, in either form. target is the escaped path with the query, and header
// returns the values of a header. A request that a server might take for another one is a write.
func (m *Methods) ReadRequest(method, target string, header func(name string) []string) bool {
	if m == nil {
		return false
	}
	path, _, _ := strings.Cut(target, "?")
	upgrade := strings.ToLower(strings.Join(header("upgrade"), ","))
	socket := upgrade == "websocket"
	declared := !socket && m.ReadHTTP(method, path, strings.Join(header("content-type"), ",")) || slices.ContainsFunc(m.http, func(r HTTPRead) bool {
		return socket == (r.Method == WebSocket) && slices.Contains(r.Methods(), method) && r.matches(path)
	})
	return declared && (socket || upgrade == "" || upgrade == "h2c") &&
		plainTarget.MatchString(target) && !overridingTarget.MatchString(target) &&
		!strings.Contains(path+"/", "/../") && !strings.Contains(path+"/", "/./") &&
		!slices.ContainsFunc(OverrideHeaders(), func(name string) bool { return len(header(name)) > 0 })
}
