// Package routes declares the HTTP routes that a server has beside its objects: the paths below /v1/ and /pentad/.
//
// Each row of the table has a role, a limit and an audit policy, and none of them has a default. Table.Handler serves nothing
// but complete rows. The API server's authorizer and audit log read the same table, so `kubectl auth can-i` and refused
// requests follow it too. make generate writes docs/reference/http.md from it.
package routes

import (
	"cmp"
	"errors"
	"net/http"
	"path"
	"strings"
)

// Role says who may call a route. Admins may call all routes.
type Role int

// The first three roles are for GET, and the others for other methods. Within each set, a later role admits fewer users.
const (
	// Reader is a user with a role in a Tenant or in the Estate, or in a group of service owners.
	Reader Role = iota + 1
	// OwnerOrEstateReader is a user with a role in the Estate, or in a group of service owners.
	OwnerOrEstateReader
	// EstateReader is a user with a role in the Estate.
	EstateReader
	// Operator is an operator of a Tenant or of the Estate.
	Operator
	// Admin is an admin of the Estate.
	Admin
)

// Limit says how many requests of a route run at once, and for how long. All but streams end within a minute.
type Limit int

const (
	// Concurrent requests don't wait for each other.
	Concurrent Limit = iota + 1
	// SharedQueue runs one request at a time among all such routes, because an answer may take many endpoints into memory.
	SharedQueue
	// OwnQueue runs one request of this route at a time. Other routes don't wait for it.
	OwnQueue
	// Stream has no time limit. The handler must end a request that makes no progress.
	Stream
)

// MaxBody limits the body of every request, in bytes.
const MaxBody = 4 << 10

// Audit says which requests of a route the audit log has.
type Audit int

const (
	// Always logs every request.
	Always Audit = iota + 1
	// Failures leaves out answers with status 200. It is for routes that clients poll, which would rotate the changes away.
	Failures
)

// Route is a row of the table.
type Route struct {
	// Pattern is a method and a path, as for http.ServeMux.
	Pattern string
	Role    Role
	Limit   Limit
	Audit   Audit
	// HideMethods answers other methods with 404 instead of 405.
	HideMethods bool

	// Summary, Input and Answer are for the reference. Input describes the parameters or the body. Answer is a value of the
	// response's type, or nil if Summary describes the response.
	Summary string
	Input   string
	Answer  any
}

func (r Route) method() string {
	method, _, _ := strings.Cut(r.Pattern, " ")
	return method
}

// Path returns the pattern without its method.
func (r Route) Path() string {
	_, pattern, _ := strings.Cut(r.Pattern, " ")
	return pattern
}

// prefix returns the path up to its first wildcard.
func (r Route) prefix() string {
	prefix, _, _ := strings.Cut(r.Path(), "{")
	return prefix
}

// matches reports whether a request with a clean path is for this route.
func (r Route) matches(verb, urlPath string) bool {
	if !strings.HasPrefix(urlPath, r.prefix()) || verb != strings.ToLower(r.method()) || path.Clean(urlPath) != urlPath {
		return false
	}

	segments := strings.Split(urlPath, "/")
	for want := range strings.SplitSeq(r.Path(), "/") {
		switch {
		case len(segments) == 0, want != segments[0] && !strings.HasPrefix(want, "{"):
			return false
		case strings.HasSuffix(want, "...}"):
			return true
		}
		segments = segments[1:]
	}
	return len(segments) == 0
}

// Table is a list of routes. Its methods take a verb, which is an HTTP method in lower case.
type Table []Route

// RoleFor returns the role that a request needs, also if no route serves it.
//
// A read needs the strictest role among the routes that its path begins with, so another spelling of a path gains nothing.
// Any other request needs Admin, unless it matches a route exactly.
func (t Table) RoleFor(verb, urlPath string) Role {
	if verb != "get" && verb != "head" {
		return cmp.Or(t.find(verb, urlPath).Role, Admin)
	}

	role := Reader
	urlPath = path.Clean(urlPath)
	for _, r := range t {
		if r.Role > role && r.method() == http.MethodGet && strings.HasPrefix(urlPath, r.prefix()) {
			role = r.Role
		}
	}
	return role
}

// AuditFor returns the audit policy of a request. It is Always if no route matches.
func (t Table) AuditFor(verb, urlPath string) Audit {
	return cmp.Or(t.find(verb, urlPath).Audit, Always)
}

// find returns the first route that matches a request, or the zero Route.
func (t Table) find(verb, urlPath string) Route {
	for _, r := range t {
		if r.matches(verb, urlPath) {
			return r
		}
	}
	return Route{}
}

// Streams returns the paths of the routes without a time limit.
func (t Table) Streams() (paths []string) {
	for _, r := range t {
		if r.Limit == Stream {
			paths = append(paths, r.Path())
		}
	}
	return paths
}

// validate returns an error if a row is incomplete, or if its policies would not be the ones that apply.
func (t Table) validate(r Route) error {
	verb := strings.ToLower(r.method())
	reads := r.method() == http.MethodGet

	switch {
	case !strings.HasPrefix(r.Path(), "/v1/") && !strings.HasPrefix(r.Path(), "/pentad/"):
		return errors.New("the pattern must be a method and a path below /v1/ or /pentad/")
	case r.Role < Reader || r.Role > Admin:
		return errors.New("declare its role")
	case r.Limit < Concurrent || r.Limit > Stream:
		return errors.New("declare its limit")
	case r.Audit < Always || r.Audit > Failures:
		return errors.New("declare its audit policy")
	case r.Summary == "":
		return errors.New("write its summary")
	case reads != (r.Role <= EstateReader):
		return errors.New("GET needs a reader's role, and other methods need Operator or Admin")
	case r.Limit == Stream && (!reads || r.prefix() != r.Path()):
		return errors.New("a stream must be a GET without wildcards")
	case t.RoleFor(verb, r.Path()) != r.Role, t.AuditFor(verb, r.Path()) != r.Audit:
		return errors.New("the role or the audit policy of another route covers its path: choose another path")
	}
	return nil
}
