package serve

import (
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// need lets a lazy view add resources before the stream subscribes to them. Otherwise the client would first be told that they don't
// exist, and fail its calls.
func (s *core) need(url string, names []string, all bool) error {
	v := s.base
	if v == nil || v.Need == nil || s.inbox.node == ProbeNode { // a probe must not wait for the renderer
		return nil
	}
	var unknown []string
	s.table.mu.RLock()
	for _, name := range names {
		if sh := s.table.shelves[url]; sh == nil || !sh.has(name) {
			unknown = append(unknown, name)
		}
	}
	s.table.mu.RUnlock()
	if len(unknown) == 0 && !all {
		return nil
	}
	if err := v.Need(unknown, all); err != nil {
		return status.Errorf(codes.Unavailable, "this relay can't render the requested resources: %v", err)
	}
	v.pump()
	return nil
}
