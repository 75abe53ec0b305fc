package inject

import (
	"bytes"
	"fmt"
	"net/http"
	"path"
	"reflect"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"pentad.dev/pentad/cmd/pentad/internal/clitest"
	"pentad.dev/pentad/cmd/pentad/internal/exit"
	"pentad.dev/pentad/cmd/pentad/internal/pack"
)

const offline = "--cluster k8s --region r --center c --unit rz02=db2 --unit rz01=db1 --sidecar-image pentad:1"

const others = `
apiVersion: v1
kind: Secret
metadata: {name: orders}
stringData: {password: "no", port: "5432"}
---
{apiVersion: batch/v1, kind: Job, metadata: {generateName: hook-}, spec: {template: {spec: {containers: [{name: a}]}}}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: cache}, spec: {template: {spec: {containers: [{name: a}]}}}}
`

const orders = `
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: orders, annotations: {pentad.dev/inject: "true"}}
spec:
  template:
    metadata: {labels: {app: orders}}
    spec: {containers: [{name: orders, ports: [{name: http, containerPort: 8080}]}]}
---
{apiVersion: v1, kind: Service, metadata: {name: orders}, spec: {selector: {app: orders}, ports: [{port: 8080}]}}
`

const invoices = `
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: invoices, annotations: {pentad.dev/inject: "true"}}
spec: {jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, command: [a]}]}}}}}
`

func run(input, args string) (out, said string, err error) {
	var stdout, stderr bytes.Buffer
	cmd := NewCommand()
	cmd.Flags().String("kubeconfig", "", "")
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs(strings.Fields(args))
	cmd.SetIn(strings.NewReader(input))
	cmd.SetOut(&stdout)
	cmd.SetErr(&stderr)

	err = cmd.Execute()
	return stdout.String(), stderr.String(), err
}

func read(t *testing.T, text string) []pack.Document {
	t.Helper()
	documents, err := pack.Read(strings.NewReader(text), []string{"-"})
	if err != nil {
		t.Fatal(err)
	}
	return documents
}

func TestEachCellGetsItsWorkloadsAndAllElsePassesThrough(t *testing.T) {
	out, said, err := run(others+orders+invoices, offline)
	if err != nil || said != "" {
		t.Fatal(err, said)
	}

	var names []string
	got := read(t, out)
	for _, d := range got {
		names = append(names, d.GetNamespace()+d.GetName())
	}
	if got, want := strings.Join(names, ","), "orders,,cache,orders-rz01,orders-rz02,orders,invoices-rz01,invoices-rz02"; got != want {
		t.Fatalf("got %s, want %s", got, want)
	}
	for i, want := range read(t, others) {
		if !reflect.DeepEqual(got[i].Object, want.Object) {
			t.Errorf("got %v, want %v", got[i].Object, want.Object)
		}
	}
	clitest.Demand(t, out, "targetPort: http", "PENTAD_STORE_DB2", "audience: pentad/k8s")

	encoder := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder()
	fromWindows, _ := encoder.String(strings.ReplaceAll(others+orders+invoices, "\n", "\r\n"))
	if again, _, err := run(fromWindows, offline); again != out {
		t.Errorf("UTF-16 with CRLF gives %v and\n%s", err, again)
	}
	if _, _, err := run(out, offline); !strings.Contains(fmt.Sprint(err), "not its own output") {
		t.Errorf("the command's own output gives %v", err)
	}
}

func TestWrongInputPrintsNothing(t *testing.T) {
	inShop := strings.Replace(orders, "{name: orders}, spec", "{name: orders, namespace: shop}, spec", 1)
	for _, c := range []struct{ input, args, want string }{
		{"", offline, "it is empty"},
		{orders, "", "--cluster must name"},
		{orders, "--cluster k8s --center c", "--center needs --region"},
		{orders, "--cluster k8s --unit rz01=db", "applies only with --center"},
		{orders, offline + " --unit rz01", "rz01 is there twice"},
		{orders, offline + " --unit rz03=", "is not a name"},
		{orders, offline + " --unit rz03=a,a", "each once"},
		{orders, offline + " --sidecar-image=", "--sidecar-image"},
		{orders + orders, offline, "is also stdin:"},
		{inShop, offline, "with --namespace"},
		{inShop, offline + " -n other", "no Service among these objects"},
		{strings.Replace(orders, `inject: "true"`, "run: active", 1), offline, "only the sidecar can see to that"},
		{strings.Replace(orders, `"true"`, "true", 1), offline, "in quotes"},
		{strings.Replace(invoices, "{name: invoices", "{generateName: invoices", 1), offline, "needs metadata.name"},
	} {
		out, _, err := run(c.input, c.args)
		if out != "" || exit.Status(err) != exit.Usage || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v and %d bytes, want %q", c.args, err, len(out), c.want)
		}
	}

	if _, _, err := run(inShop, offline+" -n shop"); err != nil {
		t.Error(err)
	}
}

func TestWhatMaySurpriseGetsAWarning(t *testing.T) {
	for input, want := range map[string]string{
		others: "no workload has the annotation",
		strings.Replace(orders, "name: http, ", "", 1):             "name the container's port, and deploy that first",
		orders + strings.Replace(invoices, `"true"`, `"false"`, 1): "runs in every cluster that gets it",
	} {
		_, said, err := run(input, offline)
		if err != nil {
			t.Error(err)
		}
		clitest.Demand(t, said, want)
	}
}

func TestCellsAndImagesComeFromTheEstate(t *testing.T) {
	unitization := func(name, unit, center string) string {
		return fmt.Sprintf(`{"metadata": {"name": %q}, "spec": {"units": [{"name": %q, "store": "db", "cells": [{"center": %q}]}]}}`,
			name, unit, center)
	}
	items := map[string]string{
		"estates":      `{"metadata": {"name": "estate"}, "spec": {"workloads": {"sidecarImage": "pentad:2"}}}`,
		"centers":      `{"metadata": {"name": "c"}, "spec": {"region": "r"}}`,
		"clusters":     `{"metadata": {"name": "k8s"}, "spec": {"center": "c", "type": "Kubernetes"}}`,
		"unitizations": unitization("users", "rz01", "c") + "," + unitization("sellers", "s1", "c") + "," + unitization("far", "f1", "d"),
	}
	kubeconfig := clitest.ServeAPI(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"items": [%s]}`, items[path.Base(r.URL.Path)])
	})

	for args, want := range map[string]string{
		"--cluster k8s --unitization users": `"region":"r","cell":"rz01.c"`,
		"--cluster k8s --unit s1":           "image: pentad:2",
		"--cluster k8s":                     "choose one with --unitization",
		"--cluster k8s --unitization far":   "no cell is in",
		"--cluster k8s --unit f1":           "f1 has no cell",
		"--cluster other":                   "has no Cluster other",
	} {
		out, _, err := run(orders, args+" --kubeconfig "+kubeconfig)
		clitest.Demand(t, fmt.Sprint(out, err), want)
	}
}
