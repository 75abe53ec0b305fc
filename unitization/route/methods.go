package route

import (
	"fmt"
	"slices"
	"strings"
)

// Methods separates reads from writes. With a nil *Methods, every method is a write.
type Methods struct {
	exact    map[string]struct{}
	services map[string]struct{}
	http     []HTTPRead
	entries  []string
}

// MethodError reports an entry that has none of the forms of CompileMethods.
type MethodError struct{ Entry string }

func (e *MethodError) Error() string {
	return fmt.Sprintf("reads: %q: must be /package.Service/Method, /package.Service/* for all methods of a service, or like GET /orders/*",
		e.Entry)
}

// CompileMethods takes the methods that only read: /package.Service/Method, /package.Service/* for all methods of a service, or an
// HTTPRead. It fails with a *MethodError.
func CompileMethods(reads []string) (*Methods, error) {
	m := &Methods{exact: map[string]struct{}{}, services: map[string]struct{}{}, entries: slices.Clone(reads)}
	for _, entry := range reads {
		if read, ok := ParseHTTPRead(entry); ok {
			m.http = append(m.http, read)
			continue
		}
		service, method, ok := splitPath(entry)
		switch {
		case !ok || strings.ContainsAny(service, "* ") || strings.Contains(entry, "//"):
			return nil, &MethodError{entry}
		case method == "*":
			m.services[service] = struct{}{}
		case strings.Contains(method, "*"):
			return nil, &MethodError{entry}
		default:
			m.exact[entry] = struct{}{}
		}
	}
	return m, nil
}

// Entries returns the entries that were compiled.
func (m *Methods) Entries() []string {
	if m == nil {
		return nil
	}
	return slices.Clone(m.entries)
}

// Read reports whether the gRPC path is declared as a read. Everything else is a write. In an entry, * stands for one segment of a
// path, but never for "." or "..", so that another path can't be spelled to match it.
func (m *Methods) Read(path string) bool {
	if m == nil {
		return false
	}
	if _, ok := m.exact[path]; ok {
		return true
	}
	if len(m.services) == 0 {
		return false
	}
	service, _, ok := splitPath(path)
	if !ok {
		return false
	}
	_, ok = m.services[service]
	return ok
}

// ReadHTTP does the same for an HTTP request. The request is a read if its path is declared, and either its method is safe (RFC
// 9110, 9.2.1) or it is a gRPC or gRPC-Web call. Only ReadRequest also knows the entries of HTTP.
func (m *Methods) ReadHTTP(method, path, contentType string) bool {
	switch method {
	case "GET", "HEAD":
		return m.Read(path)
	case "POST":
		return strings.HasPrefix(contentType, "application/grpc") && m.Read(path)
	}
	return false
}

// splitPath splits /service/method.
func splitPath(path string) (service, method string, ok bool) {
	if len(path) < 2 || path[0] != '/' {
		return "", "", false
	}
	slash := strings.LastIndexByte(path, '/')
	if slash < 2 {
		return "", "", false
	}
	service, method = path[1:slash], path[slash+1:]
	return service, method, method != "" && method != "." && method != ".." && !strings.Contains(service, "/")
}
