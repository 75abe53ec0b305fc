package nacos

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/dubbo"
	"pentad.dev/pentad/federation/model/modelpb"
)

const (
	// lease is how long an ephemeral entry asks to outlive the sink (rule 21). Alibaba's server shortens it to
	// nacos.naming.client.expired.time, by default three minutes, and r-nacos ignores it.
	lease = 24 * time.Hour
	// renewEvery is shorter than the 15 s after which r-nacos calls an instance unhealthy.
	renewEvery = 10 * time.Second
	// viewLifetime is how long writes rely on one query of their service.
	viewLifetime = time.Second
	// maxMetadata is Nacos' default limit for the sum of the lengths of all keys and values.
	maxMetadata = 1024

	// These keys of the metadata set the lease, in milliseconds.
	unhealthyAfterKey = "preserved.heart.beat.timeout"
	deleteAfterKey    = "preserved.ip.delete.timeout"

	cluster = "DEFAULT"
)

// serviceName matches the names that both Nacos and its clients accept.
var serviceName = regexp.MustCompile(`^[!-?A-~]{1,512}$`)

var _ interface {
	registry.Writer
	registry.Encoder
	registry.Renewer
} = (*client)(nil)

// Own reads all services, and returns the entries of this sink.
func (c *client) Own(ctx context.Context) (entries []registry.Entry, err error) {
	err = c.query(ctx, func(s *session) error {
		entries = nil
		names, complete, err := c.list(ctx, s)
		if err != nil {
			return err
		}
		if !complete {
			return errors.New("the list of services changed while it was read")
		}
		var mu sync.Mutex
		group, ctx := errgroup.WithContext(ctx)
		group.SetLimit(parallel)
		for name := range names {
			group.Go(registry.Guarded(func() error {
				instances, err := c.read(ctx, s, name)
				c.attempts.saw(name, holdersOf(instances, c.conn.Self))
				mu.Lock()
				defer mu.Unlock()
				for _, instance := range instances {
					if instance.Origin.WrittenBy(c.conn.Self) {
						instance.StateUnknown = false
						entries = append(entries, registry.Entry{Service: name, Instance: storedState(instance)})
					}
				}
				return err
			}))
		}
		return group.Wait()
	})
	return entries, err
}

// storedState gives an entry the state that the sink has written. The health is the server's opinion, and no write changes it for long.
func storedState(instance registry.Instance) registry.Instance {
	instance.State = modelpb.EndpointState_ENDPOINT_STATE_READY
	if instance.Weight == 0 {
		instance.State = modelpb.EndpointState_ENDPOINT_STATE_DRAINING
	}
	return instance
}

// Stored returns an entry as Nacos holds it. Unless it is READY, it has the weight 0 and is DRAINING. A renewal would make an unhealthy entry
// healthy, and Own couldn't see a disabled one.
func (c *client) Stored(entry registry.Entry) (registry.Entry, error) {
	if !serviceName.MatchString(entry.Service) {
		return entry, fmt.Errorf("%.64q can't be the name of a service in Nacos: give the service another name in spec.names.exceptions", entry.Service)
	}
	switch {
	case entry.State != modelpb.EndpointState_ENDPOINT_STATE_READY:
		entry.Weight = 0
	case entry.Weight == 0:
		entry.Weight = registry.UsualWeight
	default:
		entry.Weight = min(entry.Weight, maxWeight*registry.UsualWeight)
	}
	entry.Instance = storedState(entry.Instance)
	entry.Metadata = maps.Clone(entry.Metadata)
	maps.DeleteFunc(entry.Metadata, func(key, _ string) bool { return strings.HasPrefix(key, "preserved.") })
	if len(entry.Metadata) == 0 {
		entry.Metadata = nil
	}
	metadata, err := c.metadataOf(entry)
	if err != nil {
		return entry, err
	}
	size := 0
	for key, value := range metadata {
		size += len(key) + len(value)
	}
	if size > maxMetadata {
		return entry, fmt.Errorf("the metadata takes %d bytes, but Nacos allows %d: give the endpoint fewer labels, or a provider of Dubbo fewer parameters",
			size, maxMetadata)
	}
	entry.Dubbo = dubbo.FromNacos(registry.Instance{Metadata: metadata}).Dubbo
	return entry, nil
}

// Put registers an entry, unless another owner has its address.
func (c *client) Put(ctx context.Context, entry registry.Entry) error {
	entry, err := c.Stored(entry)
	if err != nil {
		return err
	}
	if entry.Weight > 0 && c.attempts.withdrawn(entry) {
		c.attempts.forget(entry) // the endpoint is ready again
	}
	found, err := c.look(ctx, entry, viewLifetime)
	if found.other || err != nil {
		return err
	}
	return c.register(ctx, entry, found)
}

// register writes an entry. It sends a new entry twice: r-nacos gives a new instance the metadata of a recently deleted instance with the
// same address, so the entry would have no origin. The second request is an update, which replaces the metadata.
func (c *client) register(ctx context.Context, entry registry.Entry, found holder) error {
	verdict := c.attempts.judge(entry, found)
	if errors.Is(verdict, errWithdrawn) {
		return cmp.Or(c.write(ctx, http.MethodDelete, c.keyOf(entry)), verdict)
	}
	fields, err := c.metadataOf(entry)
	if err != nil {
		return err
	}
	metadata, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	query := c.keyOf(entry)
	query.Set("weight", strconv.FormatFloat(weightOf(entry), 'f', -1, 64))
	query.Set("metadata", string(metadata))
	if err = c.write(ctx, http.MethodPost, query); err == nil && !found.own {
		err = c.write(ctx, http.MethodPost, query)
	}
	if err == nil {
		c.attempts.wrote(entry)
	}
	return cmp.Or(err, verdict)
}

// Delete deregisters an entry, unless another owner has its address by now.
func (c *client) Delete(ctx context.Context, entry registry.Entry) error {
	c.attempts.forget(entry)
	if found, err := c.look(ctx, entry, 0); found.other || err != nil {
		return err
	}
	return c.write(ctx, http.MethodDelete, c.keyOf(entry))
}

// RenewEvery returns the time between two heartbeats. Persistent instances need none.
func (c *client) RenewEvery() time.Duration {
	if c.settings.Persistent {
		return 0
	}
	return c.conn.Pace.Of(renewEvery)
}

// Renew sends a heartbeat, which causes no push. If the server has lost the entry, Renew registers it again.
func (c *client) Renew(ctx context.Context, entry registry.Entry) error {
	entry, err := c.Stored(entry)
	if err != nil {
		return err
	}
	switch found, err := c.look(ctx, entry, renewEvery/2); {
	case found.other || err != nil:
		return err
	case !found.own || found.shape != shapeOf(entry.Instance), c.attempts.withdrawn(entry):
		return c.register(ctx, entry, found)
	}
	metadata, err := c.metadataOf(entry)
	if err != nil {
		return err
	}
	// The heartbeat has the origin, because it registers an instance that the server has lost in the meantime. r-nacos then ignores the weight.
	query := c.keyOf(entry)
	beat, err := json.Marshal(object{
		"serviceName": query.Get("serviceName"), "cluster": cluster, "ip": entry.Host, "port": entry.Port,
		"weight": weightOf(entry), "metadata": metadata,
	})
	if err != nil {
		return err
	}
	query.Set("beat", string(beat))
	if err := c.write(ctx, http.MethodPut, query); !hasCode(err, codeNoInstance) {
		return err
	}
	return c.register(ctx, entry, holder{})
}

// weightOf returns the weight in Nacos. It avoids exactly 1, because r-nacos ignores a change to that value.
func weightOf(entry registry.Entry) float64 {
	if entry.Weight == registry.UsualWeight {
		return 1.001
	}
	return float64(entry.Weight) / registry.UsualWeight
}

func (c *client) metadataOf(entry registry.Entry) (map[string]string, error) {
	labels, err := c.labelsOf(entry)
	metadata := map[string]string{}
	maps.Copy(metadata, labels)
	metadata[registry.OriginKey] = entry.Origin.String()
	if !c.settings.Persistent {
		metadata[unhealthyAfterKey] = strconv.FormatInt(lease.Milliseconds(), 10)
		metadata[deleteAfterKey] = metadata[unhealthyAfterKey]
	}
	return metadata, err
}

func (c *client) keyOf(entry registry.Entry) url.Values {
	return url.Values{
		"namespaceId": {c.settings.Namespace}, "groupName": {c.settings.Group}, "serviceName": {c.settings.Group + "@@" + entry.Service},
		"clusterName": {cluster}, "ip": {entry.Host}, "port": {strconv.Itoa(entry.Port)}, "ephemeral": {strconv.FormatBool(!c.settings.Persistent)},
	}
}
