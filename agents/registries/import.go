package registries

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/reader"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/outbound"
)

// importing is a running import.
type importing struct {
	// from is the part of the spec that it depends on, and allowed are the restricted addresses that health checks and host names may use.
	from    v1alpha1.RegistrySpec
	allowed outbound.AllowList
	// reader is nil if err says why there is none.
	reader *reader.Reader
	err    error
	stop   func()
}

// importSpec returns the part of a spec that the import into a cluster depends on. So a step of a cutover doesn't restart the reader.
func importSpec(spec v1alpha1.RegistrySpec, cluster string) v1alpha1.RegistrySpec {
	imported := *spec.Import
	imported.Clusters = slices.DeleteFunc(slices.Clone(imported.Clusters), func(c v1alpha1.RegistryCluster) bool { return c.Name != cluster })
	spec.Import, spec.Export, spec.Cutover = &imported, nil, nil
	return spec
}

// reconcileImport returns the state of the import, or nil if the cluster doesn't import. renewed says that the access has changed.
func (r *runner) reconcileImport(ctx context.Context, object *v1alpha1.Registry, renewed bool) *modelpb.ImportReport {
	if !object.Spec.ImportsInto(r.cfg.Cluster) {
		if r.importing != nil {
			r.importing.stop()
			r.importing = nil
			r.cfg.Agent.RemoveSource(r.name)
		}
		return nil
	}
	from, access := importSpec(object.Spec, r.cfg.Cluster), r.access.Load()
	switch i := r.importing; {
	case i == nil:
		r.importing = r.startImport(ctx, object)
	case !reflect.DeepEqual(i.from, from),
		(from.Import.HealthChecks || from.Import.ResolveHostNames) && access.refusal == "" && !slices.Equal(i.allowed, access.allowed):
		i.stop()
		r.importing = r.startImport(ctx, object)
	case renewed && i.reader != nil:
		i.reader.Reopen()
	}
	return r.importReport()
}

func (r *runner) startImport(ctx context.Context, object *v1alpha1.Registry) *importing {
	i := &importing{from: importSpec(object.Spec, r.cfg.Cluster), allowed: r.access.Load().allowed, stop: func() {}}
	adapter, err := r.adapter(object)
	if i.err = err; err == nil {
		i.reader, i.err = reader.New(reader.Config{
			Name: r.name, Estate: r.cfg.Estate, Cluster: r.cfg.Cluster, Spec: &object.Spec, Open: r.opener(adapter, &object.Spec),
			Grace: adapter.Grace, Pace: r.cfg.Pace, Allow: i.allowed, Lookup: r.cfg.Network.Lookup, Log: r.cfg.Log,
		})
	}
	// A Registry that can't be read has a source too. Otherwise the agent would empty its feed.
	src := sourceFunc(func(ctx context.Context, out source.Sink) error {
		if i.err != nil {
			out.Problem(i.err)
			<-ctx.Done()
			return nil
		}
		return registry.Guard(func() error { return i.reader.Run(ctx, out) })
	})
	if run, err := r.cfg.Agent.AddSource(r.name, src); err != nil {
		i.reader, i.err = nil, err
	} else {
		i.stop = start(ctx, run)
	}
	if i.err != nil {
		r.log.Error("can't import from the registry", "error", i.err)
	} else {
		r.log.Info("importing from the registry", "type", object.Spec.Type, "addresses", object.Spec.Addresses)
	}
	return i
}

// sourceFunc is a function as a source.Source.
type sourceFunc func(context.Context, source.Sink) error

func (f sourceFunc) Run(ctx context.Context, out source.Sink) error { return f(ctx, out) }

func (r *runner) importReport() *modelpb.ImportReport {
	if err := r.importing.err; err != nil {
		return &modelpb.ImportReport{State: modelpb.RegistryState_REGISTRY_STATE_FAILED, Error: limited(err.Error())}
	}
	read := r.importing.reader.Status()
	fed, _ := r.cfg.Agent.SourceStatus(r.name)
	report := &modelpb.ImportReport{Services: uint32(fed.Services), Instances: uint32(fed.Endpoints), LeftOut: uint32(read.LeftOut)}
	for _, reason := range read.Examples {
		report.Reasons = appendLimited(report.Reasons, reason)
	}
	for _, collision := range read.Collisions {
		report.Collisions = appendLimited(report.Collisions, collision.String())
	}
	switch {
	case read.Problem != nil:
		report.State, report.Error = failure(read.Problem)
	case fed.Stopped:
		report.State, report.Error = modelpb.RegistryState_REGISTRY_STATE_FAILED, limited(fed.Error)
	case fed.Answered && read.Connected:
		report.State, report.Error = modelpb.RegistryState_REGISTRY_STATE_SYNCED, limited(remarks(read))
	}
	return report
}

// remarks returns the message of an import that works.
func remarks(read reader.Status) string {
	if read.Waiting == 0 {
		return read.Mismatch
	}
	return strings.TrimSuffix(fmt.Sprintf("the registry no longer lists %d of the %d instances: they can get calls until the grace period "+
		"after a reconnect ends, and the registry confirms a large removal; %s", read.Waiting, read.Instances, read.Mismatch), "; ")
}
