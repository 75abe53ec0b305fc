//go:build e2e

// Package dubbotest helps the tests of adapters. It writes and reads Dubbo's entries without the package dubbo, and runs the real Dubbo.
package dubbotest

import (
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/federation/model/modelpb"
)

const group, version = "eu", "1.0"

// Name turns a short name into a native name with a group and a version. The interface is a nested class, so ZooKeeper's layout escapes it.
func Name(short string) string { return group + "/shop.Api$" + short + ":" + version }

// Interface returns the interface of a name that Name has returned.
func Interface(name string) string {
	return strings.TrimSuffix(strings.TrimPrefix(name, group+"/"), ":"+version)
}

// Metadata returns the metadata of an instance with its origin.
func Metadata(i registry.Instance) map[string]string {
	metadata := map[string]string{}
	maps.Copy(metadata, i.Metadata)
	if len(i.Origin) > 0 {
		metadata[registry.OriginKey] = i.Origin.String()
	}
	return metadata
}

// URL returns what a provider registers.
func URL(e registry.Entry) string {
	text := fmt.Sprintf("dubbo://%s/%s?application=shop&dubbo=2.0.2&dynamic=true&group=%s&interface=%[2]s&methods=get,put&side=provider&version=%[4]s&weight=%d",
		net.JoinHostPort(e.Host, strconv.Itoa(e.Port)), Interface(e.Service), group, version, e.Weight)
	if e.State != modelpb.EndpointState_ENDPOINT_STATE_READY {
		text += "&enabled=false"
	}
	metadata := Metadata(e.Instance)
	for _, key := range slices.Sorted(maps.Keys(metadata)) {
		text += "&" + key + "=" + metadata[key]
	}
	return text
}

// BadURL returns a URL of a service without an address.
func BadURL(service string) string {
	return fmt.Sprintf("dubbo://nowhere/%s?group=%s&version=%s", Interface(service), group, version)
}

// Instances returns the providers of a service among some URLs. A provider that consumers ignore is DRAINING.
func Instances(t testing.TB, service string, urls []string) (instances []registry.Instance) {
	t.Helper()
	for _, text := range urls {
		parsed, err := url.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		query := parsed.Query()
		if query.Get("group")+"/"+query.Get("interface")+":"+query.Get("version") != service {
			continue
		}
		port, _ := strconv.Atoi(parsed.Port())
		weight, _ := strconv.Atoi(query.Get("weight"))
		i := registry.Instance{
			Host: parsed.Hostname(), Port: port, Weight: uint32(weight), Origin: registry.ParseOrigin(query.Get(registry.OriginKey)), Metadata: map[string]string{},
		}
		if query.Get("enabled") == "false" {
			i.State = modelpb.EndpointState_ENDPOINT_STATE_DRAINING
		}
		for key := range query {
			if label, ok := strings.CutPrefix(key, "pentad-label."); ok {
				i.Metadata[label] = query.Get(key)
			}
		}
		instances = append(instances, i)
	}
	return instances
}
