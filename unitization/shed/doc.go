// Package shed protects a service from sudden overload. A Limiter keeps the number of requests in flight below a limit that it finds by
// itself. Requests above the limit wait for a short time, the most important first, and are then refused.
//
// The package needs no relay, no units and no permit. See DESIGN.md and docs/guides/traffic/shedding.md.
package shed
