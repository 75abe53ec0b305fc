//go:build linux && e2e

package clusters

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

const unitWithStandby = `
apiVersion: pentad.dev/v1alpha1
kind: Unitization
metadata: {name: users}
spec:
  shards: 100
  key: {header: x-user-id, function: LastDigits}
  isolation: Stop
  guard: true
  services: [{name: orders.default}]
  units: [{name: rz01, shards: [{from: 0, to: 99}], cells: [{center: hz-a}, {center: sh-a, standby: true}]}]
`

const serviceOfUnit = `---
apiVersion: v1
kind: Service
metadata: {name: orders}
spec:
  selector: {app: orders}
  ports: [{name: http, port: 80}]
`

const guardContainer = `
      - name: guard
        image: ` + pentadImage + `
        command: [/pentad, sidecar, --config, /etc/bootstrap/sidecar.yaml]
        volumeMounts:
        - {name: identity, mountPath: /identity}
        - {name: bootstrap, mountPath: /etc/bootstrap}`

const guardConfig = `
relays: [%q]
dataDir: /identity/data
listen: {socket: /identity/sidecar.sock, admin: "127.0.0.1:15020"}
certificates: {cert: /identity/tls.crt, key: /identity/tls.key, ca: /identity/ca.crt}
guard: {service: orders.default, writeLimit: 1s}
`

const shiftOfUnit = `
apiVersion: pentad.dev/v1alpha1
kind: ServicePolicy
metadata: {name: orders}
spec: {service: orders.default, capacity: {callsPerInstance: 100, warmUp: 1s}}
---
apiVersion: pentad.dev/v1alpha1
kind: TrafficShift
metadata: {name: sale}
spec:
  end: %q
  services: [{name: orders.default, peak: 100}]
  ramp: {hold: 1s}
  moves: [{unitization: users, unit: rz01, toCenters: [sh-a]}]
`

const coldStandby = "placement: {unitization: users}\ndivision: {standby: 0}\n"

// TestMoves follows "Scale the target first" in docs/guides/run/switchover.md. Each step begins with the unit in hz-a, and no replica in sh-a.
func TestMoves(t *testing.T) {
	d := newDividing(t)
	d.hub(unitWithStandby, "apply -f -")
	d.startGuard("hz-a")
	d.startGuard("sh-a")
	d.declare("orders", coldStandby)
	d.releaseOrders("v1")
	d.atBaseline()
	d.step("standby", d.rollOutToStandby)
	d.step("abort", d.abortWhileScaling)
	d.step("planned", d.moveAsPlanned)
	d.step("shift", d.moveByShift)
	d.step("disaster", d.moveInDisaster)
}

// startGuard runs one sidecar for a cell. One in each pod would cost more, and no call needs it.
func (d dividing) startGuard(cluster string) {
	name := "cell/rz01." + cluster
	d.hub("", "patch cluster "+cluster+` --type merge -p {"spec":{"workloads":[{"namespace":"default","serviceAccount":"default","names":["`+name+`"]}]}}`)
	pods := certified(cluster, "guard", guardContainer, map[string]string{"sidecar.yaml": fmt.Sprintf(guardConfig, relayService)})
	d.member(cluster, strings.Replace(pods, "--keep", "--keep, --name, "+name, 1), "apply -f -")
}

func (d dividing) releaseOrders(version string) {
	d.release("orders", sleepers("orders", 2, version)+serviceOfUnit)
}

// atBaseline ends the larger shares of past switchovers, and waits until the standby has no replica.
func (d dividing) atBaseline() {
	d.Helper()
	d.hub("", "delete switchovers --all")
	d.declare("orders", coldStandby)
	d.reaches("orders", "0/0 2/2")
	d.wait("orders")
}

// approve approves the plan of a switchover or a shift.
func (d dividing) approve(command, kind, name string) {
	d.Helper()
	d.Log(d.pentad(command + " explain " + name))
	d.pentad(command + " approve " + name + " --plan-hash " + d.hub("", "get "+kind+" "+name+" -o jsonpath={.status.planHash}"))
}

func (d dividing) switchOver(name, flags string) {
	d.Helper()
	d.pentad("switchover create " + name + " " + flags)
	d.approve("switchover", "switchover", name)
}

func (d dividing) inPhase(object, phase string) {
	d.Helper()
	if _, err := d.kubectl(d.kubeconfig, "", "wait", object, "--for=jsonpath={.status.phase}="+phase, "--timeout=110s"); err != nil {
		d.Fatalf("%v\n%s", err, d.hub("", "get -o yaml "+object))
	}
}

func (d dividing) openIn(center string) {
	d.Helper()
	got := d.hub("", "get unitization users -o jsonpath={.status.ranges[*].cells[*]},{.status.ranges[*].state}")
	if want := "rz01." + center + ",Open"; got != want {
		d.Fatalf("the shards are %s, want %s", got, want)
	}
}

// rollOutToStandby shows that only the active cell needs calls for its checks. Nothing calls either cell.
func (d dividing) rollOutToStandby() {
	d.declare("orders", `placement: {unitization: users}
division: {standby: 20%}
rollout:
  steps: [{in: {cells: [rz01.sh-a]}, traffic: [50], soak: 2s}]
  checks: [{maxErrorPercent: 1}]`)
	d.reaches("orders", "1/1 2/2")
	d.releaseOrders("v2")
	d.prints("app show orders", "step 2 of 2, Soaking: the checks have no result.*no calls are expected in sh-a")
	d.atBaseline()
}

func (d dividing) abortWhileScaling() {
	d.blockPods("sh-a")
	d.switchOver("given-up", "--from-region hangzhou")
	d.reaches("orders", "0/2 2/2")
	d.pentad("switchover abort given-up")
	d.inPhase("switchover/given-up", "Aborted")
	d.reaches("orders", "0/0 2/2")
	d.openIn("hz-a")
	d.allowPods("sh-a")
}

// moveAsPlanned moves the unit while a new release has reached only the standby.
func (d dividing) moveAsPlanned() {
	d.declare("orders", coldStandby+"rollout: {steps: [{in: {centers: [sh-a]}}, {in: {}, approval: true}]}")
	d.releaseOrders("v3")
	s := d.until("orders", "in its second step", func(s *v1alpha1.ApplicationStatus) bool { return s.Rollout != nil && s.Rollout.Step == 1 })
	const row = `rz01.sh-a +sh-a +orders +Deployment.apps/default/orders +%d +0 +2 +0 of 2 replicas are ready`
	d.blockPods("sh-a")
	d.pentad("switchover create out --from-region hangzhou")
	d.prints("switchover explain out", fmt.Sprintf(row, s.Release.Number))
	d.must(d.compare("orders", "0/0 2/2"))
	d.approve("switchover", "switchover", "out")
	d.prints("switchover explain out", fmt.Sprintf(row, s.LastGood.Number))
	d.pentad("app approve orders")
	d.keeps("orders", "0/2 2/2")
	d.Log(d.pentad("switchover explain out"))
	d.prints("app show orders", "switchover out holds the rollout")
	d.inPhase("switchover/out", "Approved")
	d.openIn("hz-a")
	if got := d.member("hz-a", "", "get pods -l version=v3 -o name"); got != "" {
		d.Fatalf("the held rollout has started %s", got)
	}

	d.allowPods("sh-a")
	d.inPhase("switchover/out", "Done")
	d.openIn("sh-a")
	d.wait("orders")
	d.reaches("orders", "2/2 2/2")
	d.switchOver("back", "--to-baseline")
	d.inPhase("switchover/back", "Done")
	d.atBaseline()
}

func (d dividing) moveByShift() {
	d.blockPods("sh-a")
	d.hub(fmt.Sprintf(shiftOfUnit, time.Now().Add(time.Hour).Format(time.RFC3339)), "apply -f -")
	d.approve("shift", "trafficshift", "sale")
	d.keeps("orders", "0/2 2/2")
	d.Log(d.pentad("shift explain sale"))
	d.openIn("hz-a")
	d.allowPods("sh-a")
	d.prints("switchover list", "sale-1-out.*Done")
	d.openIn("sh-a")
	d.must(d.compare("orders", "2/2 2/2"))
	d.pentad("shift end sale")
	d.inPhase("trafficshift/sale", "Done")
	d.openIn("hz-a")
	d.hub("", "delete trafficshift sale")
	d.atBaseline()
}

// moveInDisaster kills the active cluster. Then it loses the server too, and repeats the move after a restore.
func (d dividing) moveInDisaster() {
	d.pentad("backup --file " + d.Path("backup"))
	d.must(d.cluster("hz-a").Kill(d.within()))
	d.blockPods("sh-a")
	d.switchOver("lost", "--from-region hangzhou --mode Disaster")
	d.inPhase("switchover/lost", "Done")
	d.openIn("sh-a")
	d.reaches("orders", "0/2")
	d.allowPods("sh-a")
	d.reaches("orders", "2/2")
	d.Log(d.pentad("switchover explain lost"))

	// sh-a has another order than the backup, so only an operator can say which one is right.
	d.restoreServer()
	d.prints("switchover explain again", "pentad app confirm orders")
	d.pentad("app confirm orders")
	d.reaches("orders", "0/0")

	// Now it has the order of the backup.
	d.restoreServer()
	d.approve("switchover", "switchover", "again")
	d.reaches("orders", "2/2")
	d.inPhase("switchover/again", "Done")
	d.prints("app show orders", "no order goes to hz-a")
}

// restoreServer starts the server from the backup, and creates the Disaster "again" when the old permits have ended.
func (d dividing) restoreServer() {
	s := d.Servers()[0]
	s.Kill()
	d.must(os.RemoveAll(s.DataDir()))
	d.pipe("", d.Path("pentad"), "restore", "--config", s.ConfigFile(), "--longest-permit", "5s", d.Path("backup"))
	d.must(s.Start())
	d.prints("app show orders", "restored from a backup")
	d.prints("switchover create again --from-region hangzhou --mode Disaster", "TARGET CELL")
}
