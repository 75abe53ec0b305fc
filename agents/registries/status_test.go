package registries

import (
	"context"
	"testing"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/writer/writertest"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
)

// outage is a client whose watches get no answer between two events. After the second, the instance of orders is missing.
type outage struct {
	memoryClient
	begun, ended context.Context
}

func (o outage) Watch(ctx context.Context, out registry.Observer) error {
	if o.ended.Err() != nil {
		out.Whole(nil, true)
		<-ctx.Done()
	} else if o.begun.Err() == nil {
		_ = o.memoryClient.Watch(o.begun, out)
	}
	return source.ErrLost
}

func TestAnOutageShowsInTheExportAndMissingInstancesAreCounted(t *testing.T) {
	m := newMember(t)
	begun, begin := context.WithCancel(t.Context())
	ended, end := context.WithCancel(t.Context())
	m.cfg.Adapters[0].Grace = time.Hour
	m.cfg.Adapters[0].Open = func(c registry.Connection) (registry.Client, error) {
		return outage{memoryClient{m.memory, c}, begun, ended}, nil
	}
	m.start()
	m.offer("192.0.2.7:80")
	m.declare(imported("old", exports))
	m.feeds("old", "orders.default")
	m.exports("old", "Synced")
	begin()
	m.exports("old", "Lost")
	end()
	m.exports("old", "Synced")
	m.imports("old", "Synced the registry no longer lists 1 of the 1 instances")
}

func TestAnEndpointWithTLSIsSecureInConsul(t *testing.T) {
	m := newMember(t)
	m.start()
	endpoints := writertest.Endpoints("192.0.2.7:443")
	endpoints[0].Details = &modelpb.EndpointDetails{Labels: map[string]string{registry.TLSKey: "true"}}
	m.catalog.Export(cluster+"/vms", writertest.Service{Name: "payments.shop", Endpoints: endpoints})
	m.declare(imported("old", exports))
	m.until("true", func() any {
		return read(m.memory, func() string { return m.memory.entries["192.0.2.7"].Metadata["secure"] })
	})
}

func TestAnExportKeepsTheUnitUnderAKeyThatEveryRegistryStores(t *testing.T) {
	m := newMember(t)
	m.start()
	endpoints := writertest.Endpoints("192.0.2.7:443")
	endpoints[0].Details = &modelpb.EndpointDetails{Labels: map[string]string{v1alpha1.LabelUnit: "rz01"}}
	m.catalog.Export(cluster+"/vms", writertest.Service{Name: "payments.shop", Endpoints: endpoints})
	m.declare(imported("old", exports))
	m.until("rz01", func() any {
		return read(m.memory, func() string { return m.memory.entries["192.0.2.7"].Metadata[registry.UnitKey] })
	})
}
