package gatewayapi

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/suite"
)

// declared is an intent with the clusters a and b, in which ledger.shop is bound to units.
func declared() feed.Batch {
	return feed.Batch{Reset: true, Records: []*feed.Record{
		{Kind: v1alpha1.KindCenter, Key: "c", Value: []byte(`{"spec": {"region": "r"}}`)},
		{Kind: v1alpha1.KindCluster, Key: "a", Value: []byte(`{"spec": {"center": "c"}}`)},
		{Kind: v1alpha1.KindCluster, Key: "b", Value: []byte(`{"spec": {"center": "c"}}`)},
		{Kind: v1alpha1.KindUnitization, Key: "u", Value: []byte(`{"spec": {"shards": 1, "services": [{"name": "ledger.shop"}],
			"units": [{"name": "u1", "cells": [{"center": "c"}]}]}}`)},
	}}
}

func exported(t testing.TB, name string) feed.Change {
	value, err := model.Encode(&modelpb.Service{Name: name, Ports: []*modelpb.Port{{Name: "http", Number: 80}, {Name: "grpc", Number: 9000}}})
	check(t, err)
	return feed.Change{Kind: model.KindService, Key: name, Value: value}
}

// estateWith returns the catalog of cluster a with these routes.
func estateWith(t *testing.T, routes ...*route) *catalog.Catalog {
	c, own := catalog.New(), feed.Batch{}
	c.Keep("a")
	c.Apply(feed.IntentID, declared())
	for _, name := range []string{"orders.shop", "ledger.shop", "accounts.bank"} {
		own.Records = append(own.Records, &feed.Record{Kind: model.KindService, Key: name, Value: exported(t, name).Value})
	}
	for _, r := range routes {
		own.Records = append(own.Records, &feed.Record{Kind: model.KindRoute, Key: r.key(), Value: r.value})
	}
	if c.Apply("a/kubernetes", own); len(c.Rejected()) > 0 {
		t.Fatal(c.Rejected())
	}
	return c
}

// summary returns a line for each condition in status.parents.
func summary(t *testing.T, parents []any) (text string) {
	var entries []parentStatus
	check(t, decode(parents, &entries))
	for _, e := range entries {
		for _, c := range e.Conditions {
			text += fmt.Sprintf("%s %s %s: %s\n", c.Type, c.Status, c.Reason, c.Message)
		}
	}
	return text
}

func TestTheStatusSaysWhatApplies(t *testing.T) {
	suite.SingleThreaded(t)
	service := func(fields string) string { return `{group: "", kind: Service, ` + fields + `}` }
	backend := func(ref string) string { return `{backendRefs: [` + ref + `]}` }
	grpc := read(grpcRoute, object(t, grpcRoute, "other", service("name: orders, port: 9000"), "{}"))
	for _, c := range []struct{ parent, rule, want string }{
		{service("name: orders, sectionName: http"), "{}", "Accepted True Accepted: The route applies to the calls of orders.shop:80 through this cluster's relays.\n"},
		{orders, "{}", "It is not applied to port 9000: a GRPCRoute has the same port"},
		{service("name: orders, port: 9000"), "{}", "Accepted False Conflicted"},
		{service("name: orders, port: 81"), "{}", "Accepted False NoMatchingParent: The route is not applied to orders.shop: the service has no such port"},
		{service("name: orders, port: 80, sectionName: grpc"), "{}", "Accepted False NoMatchingParent"},
		{service("name: pay"), "{}", "Accepted False NoMatchingParent: The route is not applied to pay.shop: no cluster exports the service"},
		{service("name: ledger"), "{}", "Accepted False UnsupportedValue: The route is not applied to ledger.shop: the service is bound to units"},
		{service("name: accounts, namespace: bank"), "{}", "Accepted False UnsupportedValue: The route is not applied to accounts.bank: routes for the callers of one"},
		{orders, "{filters: [{type: CORS}]}", "Accepted False UnsupportedValue: The route is not applied to orders.shop: spec.rules[0].filters[0].type"},
		{orders, "{filters: [{type: URLRewrite}], timeouts: {backendRequest: 1s}}", "Proxyless gRPC clients skip URLRewrite, timeouts.backendRequest"},
		{orders, "{filters: [{type: RequestRedirect}]}", "Proxyless gRPC clients can't follow RequestRedirect"},
		{orders, "{retry: {attempts: 2}}", "Pentad ignores retry"},
		{orders, backend(service("name: accounts, namespace: bank, port: 80")), "ResolvedRefs True"},
		{orders, backend(service("name: pay, port: 80")), "ResolvedRefs False BackendNotFound: spec.rules[0].backendRefs[0]: pay.shop:80: no cluster exports"},
		{orders, backend(service("name: orders, port: 81")), "ResolvedRefs False BackendNotFound"},
		{orders, backend(service("name: ledger, port: 80")), "ResolvedRefs False RefNotPermitted"},
		{orders, backend("{group: example.com, kind: Bucket, name: a}"), "ResolvedRefs False InvalidKind"},
		{orders, "{filters: [{type: ExtensionRef, extensionRef: {name: login}}]}", "ResolvedRefs False InvalidKind: spec.rules[0].filters[0].extensionRef"},
	} {
		r := read(httpRoute, object(t, httpRoute, "a", c.parent, c.rule))
		parents, _ := r.status(estateWith(t, r, grpc))
		if got := summary(t, parents); !strings.Contains(got, c.want) {
			t.Errorf("parent %s, rule %s: got\n%swant %q", c.parent, c.rule, got, c.want)
		}
	}
}

func TestOnlyTheOwnEntriesOfAStatusChange(t *testing.T) {
	suite.SingleThreaded(t)
	other := map[string]any{"controllerName": "example.com/mesh", "unknown": "field"}
	// update writes the status of a route with these parents, and returns it as the API server would.
	update := func(parentRefs string, before []any) (after []any, differs bool) {
		u := object(t, httpRoute, "a", parentRefs, "{}")
		check(t, unstructured.SetNestedSlice(u.Object, before, "status", "parents"))
		r := read(httpRoute, u)
		parents, differs := r.status(estateWith(t, r))
		check(t, decode(parents, &after))
		if fmt.Sprint(after[0]) != fmt.Sprint(other) {
			t.Errorf("the entry of another controller became %v", after[0])
		}
		return after, differs
	}
	first, differs := update(orders, []any{other})
	if len(first) != 2 || !differs {
		t.Errorf("the first status is %v, differs: %v", first, differs)
	}
	if _, differs := update(orders, first); differs {
		t.Error("the same status is written again")
	}
	if last, differs := update(`{group: gateway.networking.k8s.io, kind: Gateway, name: edge}`, first); len(last) != 1 || !differs {
		t.Errorf("without the parent, the status is %v, differs: %v", last, differs)
	}
}
