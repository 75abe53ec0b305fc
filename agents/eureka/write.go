package eureka

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
)

const (
	// lease is how long an entry outlives the sink (rule 21).
	lease = 24 * time.Hour
	// renewEvery is what the server expects of every instance. With fewer renewals it would enter self-preservation, and keep the dead
	// instances of all applications.
	renewEvery = 30 * time.Second
	// cachedFor is how long a server may still list an entry after its deletion: the period of its cache, with a margin for replication.
	cachedFor = time.Minute
)

var (
	// plainName matches the names that can be part of a path. Servers refuse escaped slashes and some other characters there.
	plainName = regexp.MustCompile(`^\w[\w.:-]*$`)
	// xmlName matches the keys of metadata that Eureka can use as names of XML elements. Another key would break its answers in XML.
	xmlName = regexp.MustCompile(`^[A-Za-z_][\w.-]*$`)
)

var _ interface {
	registry.Writer
	registry.Encoder
	registry.Renewer
} = (*client)(nil)

// Own returns the entries of this sink. It omits recently deleted entries that the server's cache still has, because their next renewal would
// register them again.
func (c *client) Own(ctx context.Context) (entries []registry.Entry, err error) {
	c.mu.Lock()
	maps.DeleteFunc(c.deleted, func(_ string, at time.Time) bool { return time.Since(at) > c.conn.Pace.Of(cachedFor) })
	deleted := maps.Clone(c.deleted)
	c.mu.Unlock()
	err = c.servers.Try(ctx, func(address string) error {
		all, delta, err := c.both(ctx, address)
		if err != nil {
			return err
		}
		records, _ := merge(all, delta)
		for _, r := range records {
			if _, gone := deleted[r.instance.ID]; gone || !r.instance.Origin.WrittenBy(c.conn.Self) {
				continue
			}
			entry := registry.Entry{Service: r.app, Instance: r.instance}
			if strings.EqualFold(r.vip, r.app) {
				entry.Service = r.vip // the name in the case that Put received
			}
			entries = append(entries, entry)
		}
		return nil
	})
	return entries, err
}

// Stored returns an entry as Eureka holds it. It has no weight, and is UNHEALTHY unless it is READY: a registration can change the status
// between UP and DOWN, but not between UP and OUT_OF_SERVICE (LeaseExistsRule in Eureka's sources).
func (c *client) Stored(entry registry.Entry) (registry.Entry, error) {
	if !plainName.MatchString(entry.Service) {
		return entry, fmt.Errorf("%.64q can't be the name of an application in Eureka: give the service another name in spec.names.exceptions", entry.Service)
	}
	if entry.State != modelpb.EndpointState_ENDPOINT_STATE_READY {
		entry.State = modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY
	}
	entry.Weight = 0
	entry.Metadata = maps.Clone(entry.Metadata)
	maps.DeleteFunc(entry.Metadata, func(name, _ string) bool { return !xmlName.MatchString(name) })
	if len(entry.Metadata) == 0 {
		entry.Metadata = nil
	}
	return entry, nil
}

// Put registers an entry.
func (c *client) Put(ctx context.Context, entry registry.Entry) error {
	body, err := c.encode(entry)
	if err != nil {
		return err
	}
	c.mu.Lock()
	delete(c.deleted, c.idOf(entry))
	c.mu.Unlock()
	return c.write(ctx, http.MethodPost, pathAll+"/"+strings.ToUpper(entry.Service), body)
}

// Delete cancels the lease of an entry.
func (c *client) Delete(ctx context.Context, entry registry.Entry) error {
	if err := c.write(ctx, http.MethodDelete, c.pathOf(entry), nil); err != nil && !hasStatus(err, http.StatusNotFound) {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deleted[c.idOf(entry)] = time.Now()
	return nil
}

// RenewEvery returns the time between two renewals.
func (c *client) RenewEvery() time.Duration { return c.conn.Pace.Of(renewEvery) }

// Renew renews the lease of an entry, or registers the entry again.
func (c *client) Renew(ctx context.Context, entry registry.Entry) error {
	switch err := c.write(ctx, http.MethodPut, c.pathOf(entry), nil); {
	case !hasStatus(err, http.StatusNotFound):
		return err
	case c.faults.forgetLost.Active():
		return nil
	}
	return c.Put(ctx, entry)
}

// write sends a request to one server, which passes it on to its peers.
func (c *client) write(ctx context.Context, method, path string, body []byte) error {
	return c.servers.Try(ctx, func(address string) error {
		_, err := c.do(ctx, method, address, path, body)
		return err
	})
}

// idOf returns the ID of an entry. It has the application's name, because Eureka keeps an operator's overrides by ID alone.
func (c *client) idOf(entry registry.Entry) string {
	self := sha256.Sum256([]byte(c.conn.Self))
	return fmt.Sprintf("%s:%s:%d:pentad-%x", entry.Host, strings.ToLower(entry.Service), entry.Port, self[:6])
}

func (c *client) pathOf(entry registry.Entry) string {
	return pathAll + "/" + url.PathEscape(strings.ToUpper(entry.Service)) + "/" + url.PathEscape(c.idOf(entry))
}

// encode returns the body of a registration. It has no lastDirtyTimestamp, so the server uses its own clock. Otherwise the server would
// ignore the writes of an agent whose clock is behind the clock of the previous agent.
func (c *client) encode(entry registry.Entry) ([]byte, error) {
	entry, err := c.Stored(entry)
	if err != nil {
		return nil, err
	}
	status := statusDown
	if entry.State == modelpb.EndpointState_ENDPOINT_STATE_READY {
		status = statusUp
	}
	metadata := map[string]string{}
	maps.Copy(metadata, entry.Metadata)
	metadata[registry.OriginKey] = entry.Origin.String()
	secure := c.settings.SecurePort || entry.ExpectsTLS(v1alpha1.RegistryEureka)
	type object = map[string]any
	return json.Marshal(object{"instance": object{
		"instanceId": c.idOf(entry), "app": strings.ToUpper(entry.Service), "vipAddress": entry.Service, "secureVipAddress": entry.Service,
		"hostName": entry.Host, "ipAddr": entry.Host, "status": status, "metadata": metadata,
		"port":           object{"$": entry.Port, "@enabled": strconv.FormatBool(!secure)},
		"securePort":     object{"$": entry.Port, "@enabled": strconv.FormatBool(secure)},
		"dataCenterInfo": object{"@class": "com.netflix.appinfo.InstanceInfo$DefaultDataCenterInfo", "name": "MyOwn"},
		"leaseInfo":      object{"renewalIntervalInSecs": int(renewEvery.Seconds()), "durationInSecs": int(lease.Seconds())},
	}})
}
