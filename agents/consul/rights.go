package consul

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"

	"pentad.dev/pentad/agents/source"
)

// rightsAtOnce is the most questions that Consul takes in one request about rights.
const rightsAtOnce = 64

// right is a question to /v1/internal/acl/authorize, which Consul's own user interface uses.
type right struct{ Resource, Segment, Access string }

// toRead returns the rights to read some services or nodes.
func toRead(resource string, names ...string) (rights []right) {
	for _, name := range names {
		rights = append(rights, right{resource, name, "read"})
	}
	return rights
}

// hidesSilently reports whether ACLs may have filtered an answer that doesn't say so (rule 10). Consul marks such answers only from
// version 1.11. Call it after the answer, with the rights that its missing entries need.
//
// Each datacenter has its servers as the service consul, so a token that doesn't see them lacks rights. Unlike the question about single
// rights, this works with every version, and doesn't depend on a client agent's cache of tokens.
func (c *client) hidesSilently(ctx context.Context, address string, needed []right) (bool, error) {
	if c.faults.trustFiltered.Active() {
		return false, nil
	}
	switch servers, err := c.health(ctx, address, ownService, 0, 0); {
	case err != nil, servers.hidden: // a Consul that marks this answer would have marked the other one
		return false, err
	case len(servers.instances) == 0:
		return true, nil
	}
	for some := range slices.Chunk(needed, rightsAtOnce) {
		if denied, err := c.denies(ctx, address, some); denied || err != nil {
			return denied, err
		}
	}
	return false, nil
}

// denies reports whether Consul says that the token lacks one of the rights.
func (c *client) denies(ctx context.Context, address string, rights []right) (denied bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	body, err := json.Marshal(rights)
	if err != nil {
		return false, err
	}
	response, err := c.send(ctx, http.MethodPost, address, "/v1/internal/acl/authorize", url.Values{}, body)
	if r, refused := errors.AsType[refusal](err); refused && !errors.Is(err, source.ErrLost) && r.status != http.StatusTooManyRequests {
		return false, nil // ACLs are off, or the path is unknown or blocked
	} else if err != nil {
		return false, err
	}
	defer response.Body.Close()
	if err := decodeEach(io.LimitReader(response.Body, maxAnswer), func(r struct{ Allow bool }) { denied = denied || !r.Allow }); err != nil {
		return false, fmt.Errorf("the answer of %s about the token's rights can't be decoded: %w", address, err)
	}
	return denied, nil
}
