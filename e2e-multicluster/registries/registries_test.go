//go:build linux && e2e

package registries

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/agents"
	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/loopback"
)

// TestTheLifeOfARegistry follows one Registry from its creation to its deletion. The steps share one estate, because it is slow to start.
func TestTheLifeOfARegistry(t *testing.T) {
	e := newEstate(t)
	first, second, third := e.instance(), e.instance(), e.instance()
	near, far := e.caller("hz-a", "payments.shop"), e.caller("hz-b", "payments.shop")
	const imports = `names: {template: "{name}.shop"}, import: {clusters: [{name: hz-a-vm}]}`

	t.Log("an instance appears at the callers of both centers")
	e.register("payments", first)
	e.register("payments", "db.example.com:5432")
	e.apply("old", fmt.Sprintf(`{type: Etcd, addresses: [%q], %s, export: {cluster: hz-a-vm, services: [catalog]}}`, e.etcdAt, imports))
	e.reaches("the first instance", near, first)
	e.reaches("the first instance from the other center", far, first)

	t.Log("a service of the catalog is exported, and not imported again")
	e.holds("catalog/", 2)
	e.shows("old Etcd hz-a-vm import Synced 1 1 1", "old Etcd hz-a-vm export Synced 2 0")

	t.Log("a typo is explained, and a service keeps its DNS name after its last instance")
	e.register("brief", first)
	e.apply("typo", fmt.Sprintf(`{type: Etcd, addresses: [%q], import: {clusters: [{name: hz-a-vm}], services: [paymnets]}}`, e.etcdAt))
	e.resolves("brief.shop", 1)
	e.deregister("brief", first)
	e.resolves("brief.shop", 0)
	e.ready("typo", "False", `no service matches "paymnets", and the registry has "payments"`)
	e.resolves("brief.shop", 0)

	t.Log("broken Registries harm nothing")
	e.apply("dead", fmt.Sprintf(`{type: Etcd, addresses: [%q], %s}`, loopback.Address(t), imports))
	e.apply("locked", fmt.Sprintf(`{type: Etcd, addresses: [%q], credentials: missing, %s}`, e.etcdAt, imports))
	e.register("payments", second)
	e.reaches("the second instance", far, first, second)
	e.shows("dead Etcd hz-a-vm import Lost", "locked Etcd hz-a-vm import Failed", `no credentials called "missing"`)
	e.ready("old", "True", "hz-a-vm exports 2 entries")
	e.ready("locked", "False", `no credentials called "missing"`)
	cluster, err := e.api.Clusters().Get(t.Context(), "hz-a-vm", metav1.GetOptions{})
	e.must(err)
	if meta.IsStatusConditionFalse(cluster.Status.Conditions, v1alpha1.ConditionSourcesRead) {
		t.Errorf("a broken Registry shows in the Cluster: %v", cluster.Status.Conditions)
	}

	t.Log("the state is shown without a quorum")
	processes := e.site.Supervisor()
	processes.Kill(dev.ServerName("hz-b"))
	e.shows("old Etcd hz-a-vm import Synced 2 2 1", "typo Etcd hz-a-vm import Empty")

	t.Log("the agent starts without any server")
	processes.Kill(dev.ServerName("hz-a"), dev.AgentName("hz-a"))
	e.register("payments", third)
	e.must(processes.Start(dev.AgentName("hz-a")))
	e.reaches("the third instance", near, first, second, third)
	e.holds("catalog/", 2)
	e.must(e.site.Up(t.Context()))
	e.reaches("the third instance from the other center", far, first, second, third)

	t.Log("a purge deletes only the exported entries")
	e.until("the purge", func(context.Context) error {
		if out, err := e.pentad("registry", "purge", "old", "--yes", "--wait", "1m"); err != nil || !strings.Contains(out, "Purged: entries 0") {
			return fmt.Errorf("got %q, %v", out, err)
		}
		return nil
	})
	e.holds("catalog/", 0)
	e.holds("payments/", 4)

	t.Log("the deletion withdraws the instances")
	e.must(e.api.Registries().Delete(t.Context(), "old", metav1.DeleteOptions{}))
	e.until("the service is gone", func(ctx context.Context) error {
		if _, err := e.api.Service(ctx, "payments.shop", client.Page{}); !apierrors.IsNotFound(err) {
			return fmt.Errorf("got %v, want not found", err)
		}
		return nil
	})
	e.until("calls fail", func(ctx context.Context) error {
		if _, err := far(ctx); err == nil {
			return errors.New("a call succeeds")
		}
		return nil
	})
}

// resolves waits until the agent's DNS server answers NOERROR, with a number of A records. Go's resolver doesn't show the code.
func (e *estate) resolves(service string, records byte) {
	e.Helper()
	var agent agents.Config
	e.must(process.LoadConfig(filepath.Join(filepath.Dir(e.site.Kubeconfig()), "config", dev.AgentName("hz-a")+".yaml"), &agent))
	conn, err := net.Dial("udp", agent.Listen.DNS)
	e.must(err)
	defer conn.Close()
	query := []byte{5: 1, 11: 0} // a header with one question (RFC 1035 section 4.1)
	for label := range strings.SplitSeq(service+".pentad.internal.", ".") {
		query = append(append(query, byte(len(label))), label...)
	}
	query = append(query, 0, 1, 0, 1)
	e.until("the DNS name of "+service, func(context.Context) error {
		e.must(conn.SetDeadline(time.Now().Add(5 * time.Second)))
		_, err := conn.Write(query)
		e.must(err)
		reply := make([]byte, 512)
		if _, err = conn.Read(reply); err == nil && (reply[3]&0xf != 0 || reply[7] != records) {
			err = fmt.Errorf("got the code %d with %d records, want 0 with %d", reply[3]&0xf, reply[7], records)
		}
		return err
	})
}

// holds waits until etcd has a number of keys with a prefix.
func (e *estate) holds(prefix string, want int64) {
	e.Helper()
	e.until("the keys "+prefix, func(ctx context.Context) error {
		got, err := e.etcd.Get(ctx, prefix, clientv3.WithPrefix())
		if err == nil && got.Count != want {
			err = fmt.Errorf("got %v, want %d keys", got.Kvs, want)
		}
		return err
	})
}

// ready waits until the condition Ready of a Registry has a status, and a text in its message.
func (e *estate) ready(name string, status metav1.ConditionStatus, text string) {
	e.Helper()
	e.until("the status of "+name, func(ctx context.Context) error {
		r, err := e.api.Registries().Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if c := meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ConditionReady); c == nil || c.Status != status || !strings.Contains(c.Message, text) {
			return fmt.Errorf("got %v, want %s with %q", r.Status.Conditions, status, text)
		}
		return nil
	})
}
