package consul

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/federation/model/modelpb"
)

const (
	// shards is the number of nodes over which a sink spreads its entries. For each registration, Consul's leader loads all services of
	// the node. With one node, the time of an export would grow with the square of its size. Changing the number would orphan entries.
	shards = 32
	// checkPrefix begins the ID of the check that holds an entry's state. Its notes are drainingNote if the entry is draining.
	checkPrefix, drainingNote = "pentad:", "draining"
	// serfCheck is the check of each node that is a member of Consul's gossip.
	serfCheck = "serfHealth"
	// ownService is the name under which Consul registers its servers.
	ownService = "consul"
	// Consul's limits for the metadata of an instance.
	maxMetaPairs, maxMetaValue = 64, 512
)

// metaKey matches the keys of metadata that Consul accepts, except that it reserves the prefix consul-.
var metaKey = regexp.MustCompile(`^[a-zA-Z0-9_-]{1,128}$`)

// registration is the body of PUT /v1/catalog/register.
type registration struct {
	Node, Address string
	NodeMeta      map[string]string
	Service       nodeService
	Check         check
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:6])
}

// estateNodes returns what the names of all nodes of this estate's sinks begin with.
func (c *client) estateNodes() string {
	estate, _, _ := strings.Cut(c.Self, "/")
	return "pentad-" + digest(estate) + "-"
}

// node returns the name of one of the sink's nodes. A Consul agent would delete entries on its own node, so the name is one that no machine
// has by accident (rule 19).
func (c *client) node(shard int) string {
	return fmt.Sprintf("%s%s-%d", c.estateNodes(), digest(c.Self), shard)
}

// shardOf returns the number of the node that has the entry with an ID.
func shardOf(id string) int { return int(sha256.Sum256([]byte(id))[0]) % shards }

// entryID returns the ID of an entry on its node. It has a digest of the name, because Consul ignores the case of IDs.
func entryID(e registry.Entry) string {
	return net.JoinHostPort(e.Host, strconv.Itoa(e.Port)) + "-" + digest(e.Service)
}

// encode returns the registration of an entry. It leaves out the labels that Consul's metadata can't hold.
func (c *client) encode(e registry.Entry) (registration, error) {
	origin := e.Origin.String()
	switch {
	case len(origin) > maxMetaValue:
		return registration{}, fmt.Errorf("its origin has %d bytes, but Consul allows %d", len(origin), maxMetaValue)
	case strings.EqualFold(e.Service, ownService), !readable(e.Service):
		return registration{}, fmt.Errorf("the name %.100q is not possible in Consul: give the service another one in spec.names.exceptions", e.Service)
	}
	meta := map[string]string{registry.OriginKey: origin}
	for _, key := range slices.Sorted(maps.Keys(e.Metadata)) {
		value := e.Metadata[key]
		if len(meta) < maxMetaPairs && key != registry.OriginKey && metaKey.MatchString(key) && !strings.HasPrefix(key, "consul-") && len(value) <= maxMetaValue {
			meta[key] = value
		}
	}
	// An ordinary instance has the weight 1 in Consul.
	weight := int(min(max(math.Round(float64(e.Weight)/registry.UsualWeight), 1), math.MaxUint16))
	id := entryID(e)
	node := c.node(shardOf(id))
	r := registration{
		// Consul requires an address for the node. Callers use the address of the service.
		Node: node, Address: "127.0.0.1", NodeMeta: map[string]string{"external-source": "pentad", "pentad-sink": fmt.Sprintf("%.*s", maxMetaValue, c.Self)},
		Service: nodeService{ID: id, Service: e.Service, Address: e.Host, Port: e.Port, Meta: meta, Weights: weights{weight, weight}},
		Check:   check{Node: node, CheckID: checkPrefix + id, Name: "State in Pentad", ServiceID: id, Status: critical},
	}
	// Consul has no weight 0, so a draining entry has a critical check too (rule 5).
	switch e.State {
	case modelpb.EndpointState_ENDPOINT_STATE_READY:
		r.Check.Status = passing
	case modelpb.EndpointState_ENDPOINT_STATE_DRAINING:
		r.Check.Notes = drainingNote
	}
	return r, nil
}

// decodeEntry returns an entry of the sink. Its ID is Consul's.
func decodeEntry(s nodeService, checks []check) registry.Entry {
	e := registry.Entry{Service: s.Service, Instance: healthEntry{Service: s, Checks: checks}.instance()}
	e.ID = s.ID
	return e
}

// Stored implements registry.Encoder.
func (c *client) Stored(e registry.Entry) (registry.Entry, error) {
	r, err := c.encode(e)
	if err != nil {
		return registry.Entry{}, err
	}
	return decodeEntry(r.Service, []check{r.Check}), nil
}

// Put implements registry.Writer.
func (c *client) Put(ctx context.Context, e registry.Entry) error {
	r, err := c.encode(e)
	if err != nil {
		return err
	}
	return c.put(ctx, "/v1/catalog/register", r)
}

// Delete implements registry.Writer. Consul deletes the entry's check with it.
func (c *client) Delete(ctx context.Context, e registry.Entry) error {
	id := cmp.Or(e.ID, entryID(e))
	shard := shardOf(id)
	target := struct{ Node, ServiceID string }{c.node(shard), id}
	if c.Spec.Export != nil && c.Spec.Export.Purge {
		// A purge deletes the last entry of a node together with the node. Nothing is written meanwhile.
		c.purging[shard].Lock()
		defer c.purging[shard].Unlock()
		var services []nodeService
		if err := c.servers.Try(ctx, func(address string) (err error) {
			services, err = c.servicesOf(ctx, address, target.Node)
			return err
		}); err != nil {
			return err
		}
		if len(services) == 1 && services[0].ID == id {
			target.ServiceID = ""
		}
	}
	return c.put(ctx, "/v1/catalog/deregister", target)
}

// Own implements registry.Writer.
func (c *client) Own(ctx context.Context) (own []registry.Entry, _ error) {
	for shard := range shards {
		if err := c.servers.Try(ctx, func(address string) error {
			entries, err := c.entriesOf(ctx, address, shard)
			own = append(own, entries...)
			return err
		}); err != nil {
			return nil, err
		}
	}
	if err := c.servers.Try(ctx, func(address string) error {
		hidden, err := c.hidesSilently(ctx, address, toRead("node", c.node(0)))
		if hidden {
			return errOwnHidden
		}
		return err
	}); err != nil {
		return nil, err
	}
	return own, nil
}

// errOwnHidden means that the list of the sink's entries may lack some.
var errOwnHidden = errors.New("the ACLs of Consul may hide the agent's own entries: " + rightsAdvice)

// servicesOf returns the instances on a node. The result is nil if the node doesn't exist.
func (c *client) servicesOf(ctx context.Context, address, node string) ([]nodeService, error) {
	var answer struct {
		Node     *struct{}
		Services []nodeService
	}
	m, err := c.get(ctx, address, query{path: "/v1/catalog/node-services/" + node}, into(&answer))
	switch {
	case err != nil:
		return nil, err
	case m.hidden:
		return nil, errOwnHidden
	case answer.Node != nil && answer.Services == nil:
		return []nodeService{}, nil
	}
	return answer.Services, nil
}

// entriesOf returns the sink's entries on one of its nodes.
func (c *client) entriesOf(ctx context.Context, address string, shard int) (own []registry.Entry, _ error) {
	node := c.node(shard)
	services, err := c.servicesOf(ctx, address, node)
	if err != nil || services == nil {
		return nil, err
	}
	checks := map[string][]check{}
	m, err := c.get(ctx, address, query{path: "/v1/health/node/" + node}, func(body io.Reader) error {
		return decodeEach(body, func(one check) { checks[one.CheckID] = []check{one} })
	})
	switch {
	case err != nil:
		return nil, err
	case m.hidden:
		return nil, errOwnHidden
	case checks[serfCheck] != nil:
		return nil, fmt.Errorf("a Consul agent has the name %s, and deletes all entries of that node: give it another node_name", node)
	}
	for _, s := range services {
		if e := decodeEntry(s, checks[checkPrefix+s.ID]); e.Origin.WrittenBy(c.Self) && shardOf(s.ID) == shard {
			own = append(own, e)
		}
	}
	return own, nil
}
