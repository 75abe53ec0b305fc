package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/internal/control/checkup"
	"pentad.dev/pentad/internal/foundation/reason"
)

const inPods = "for a pod, see docs/guides/run/doctor.md#a-pod"

// judgeEstate takes the version of this program.
func judgeEstate(e estate, version string, now time.Time) *report {
	r := &report{NotChecked: []string{
		"disks, clocks and certificate files of agents, relays and keepers (pentad doctor machine)", "policies, applications and prechecks (pentad status)",
		"routes to the servers' join ports, and Pentad's pods (pentad doctor cluster shows the pods)",
	}}
	r.certificates("kubeconfig", e.own, now)
	clocks := map[string]*offset{}
	for _, s := range e.servers {
		r.server(s, now)
		if s.statusAnswer.err == nil {
			clocks[s.name] = s.statusAnswer.clock
		}
	}
	if e.Best == nil {
		r.on("quorum", "estate").add(unknown, "no server gave its status", "run pentad doctor machine at a server; "+inPods)
		return r
	}
	if len(clocks) > 1 {
		r.clocks("servers", clocks, failed)
	}
	r.clocks("this machine", map[string]*offset{"this machine": {}, e.Best.Name: clocks[e.Best.Name]}, warning)
	r.quorum(e.Summary)
	r.issuers(e.measured())
	r.latency(e.measured())
	r.timeouts(e.statuses())
	r.routes(e.measured())
	r.versions(e, version)
	r.proofs(e.measured())
	r.clusters(e.Summary)
	if measured := e.measured(); len(measured) > 0 {
		r.webhooks(measured[0].checkup.Webhooks, e.Best.Level)
		for _, c := range measured[0].checkup.Clusters {
			r.ranges(c, measured[0].checkup.Clusters)
			r.relays(c.Name, e)
		}
	}
	r.outages(e.Summary)
	return r
}

func (r *report) server(s *asked, now time.Time) {
	t, a := r.on("server", s.name), s.statusAnswer
	problem := fmt.Sprintf("%s: %v", s.at.URL, a.err)
	switch {
	case errors.Is(a.err, errNoAddress):
		t.add(unknown, a.err.Error(), "add a context for it to the kubeconfig, or run pentad doctor machine there")
	case a.err != nil && a.code != 0 && a.code < http.StatusInternalServerError:
		t.add(unknown, problem, "give --kubeconfig of Pentad's API, for a user in pentad:admins; to check Kubernetes, use pentad doctor cluster")
	case a.err != nil:
		t.add(failed, problem, "run pentad doctor machine there: the process may have ended, or it or its disk may hang; "+
			"if all is well there, check the API's address and certificate, and your route to it")
	case s.status.Waits != "":
		t.add(failed, s.status.Waits, see("a-server-is-not-enrolled"))
	case s.status.Raft.Leader == "":
		t.add(failed, "answers, but knows no leader", "repair the failed routes and servers; "+see("no-writes"))
	default:
		t.ok("%s at revision %d", s.status.Raft.State, s.status.Revision)
	}
	if a.err != nil {
		return
	}
	for _, refusal := range s.status.Raft.Refused {
		t.add(failed, refusal.Peer+": "+refusal.Reason, see("servers-refuse-each-other"))
	}
	if s.status.Differ != "" {
		t.add(failed, s.status.Differ, see("servers-hold-different-data"))
	}
	if s.status.Raft.DiskFull {
		r.on("disk", s.name).add(failed, "the server refuses entries, because its disk is full", see("a-disk-is-full"))
	}
	for _, problem := range s.status.Certificates {
		r.on("certificates", "agents and relays").add(warning, problem, see("certificates"))
	}
	r.measurements(s, now)
}

func (r *report) measurements(s *asked, now time.Time) {
	if a := s.checkupAnswer; a.err != nil {
		remedy := map[int]string{http.StatusNotFound: "upgrade it", http.StatusForbidden: "use a certificate of the group pentad:admins"}[a.code]
		r.on("measurements", s.name).add(unknown, "no routes, disk, certificates or pod ranges: "+a.err.Error(),
			cmp.Or(remedy, "try again")+", or run pentad doctor machine there")
		return
	}
	r.disk(s.name, s.checkup.Disk, true)
	if s.checkup.FilesError != "" {
		r.on("certificates", s.name).add(failed, "the server would not start again: "+s.checkup.FilesError, "correct the file before you restart the server")
		return
	}
	r.certificates(s.name, s.checkup.Certificates, now)
}

func (r *report) quorum(s Summary) {
	t := r.on("quorum", "estate")
	if len(s.Verdicts) == 0 {
		t.add(failed, "no server that answered belongs to an estate yet", see("a-server-is-not-enrolled"))
	}
	for _, v := range s.Verdicts {
		switch {
		case len(s.Verdicts) > 1:
			t.add(failed, fmt.Sprintf("the servers are not of one estate: Raft cluster %s has %s", v.Cluster, strings.Join(v.Servers, ", ")),
				see("servers-refuse-each-other"))
		case v.Writes == "no":
			t.add(failed, v.Message, see("no-writes"))
		case v.Stalled:
			t.add(failed, v.Message, see("a-server-is-slow"))
		case v.Writes != "yes":
			t.add(unknown, v.Message, "try again, with the leader in the kubeconfig")
		case v.Missing():
			t.add(warning, v.Message, see("a-voter-is-missing"))
		default:
			t.ok("%s", v.Message)
		}
	}
}

// routes joins the callers that have the same result for one port, so that a dead server takes two findings.
func (r *report) routes(servers []*asked) {
	callers := map[checkup.Route][]string{}
	for _, s := range servers {
		for _, route := range s.checkup.Routes {
			caller, took := s.name, route.RoundTrip.Round(10*time.Microsecond)
			if took > 0 {
				caller += fmt.Sprintf(" (%s)", took)
			}
			route.RoundTrip = 0
			callers[route] = append(callers[route], caller)
		}
	}
	for _, route := range slices.SortedFunc(maps.Keys(callers), func(a, b checkup.Route) int {
		return slices.Compare([]string{a.To, a.Port, a.Address, a.Error}, []string{b.To, b.Port, b.Address, b.Error})
	}) {
		slices.Sort(callers[route])
		r.route(strings.Join(callers[route], ", "), route)
	}
}

func (r *report) versions(e estate, own string) {
	of := map[string]string{"this command": own}
	for _, s := range e.statuses() {
		of["server "+s.Name] = s.Version
	}
	for _, s := range e.measured() {
		maps.Copy(of, s.checkup.Versions)
	}
	users := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(of)) {
		users[of[name]] = append(users[of[name]], name)
	}
	var all []string
	for _, version := range slices.Sorted(maps.Keys(users)) {
		all = append(all, fmt.Sprintf("%s (%s)", cmp.Or(version, "not stated"), plain.Few(users[version], shown)))
	}
	t := r.on("versions", "estate")
	if len(all) > 1 {
		t.add(warning, strings.Join(all, "; "), "finish the upgrade: see docs/guides/run/upgrade.md")
	} else {
		t.ok("%s", all[0])
	}
	if len(e.Best.BelowLevel) > 0 {
		t.add(warning, fmt.Sprintf("the estate stays at level %d: %s", e.Best.Level, plain.Few(e.Best.BelowLevel, shown)), see("the-level-doesnt-rise"))
	}
}

func (r *report) clusters(s Summary) {
	for _, c := range s.Best.Clusters {
		t := r.on("cluster", c.Name)
		live := slices.IndexFunc(s.Live, func(l server.ClusterStatus) bool { return l.Name == c.Name })
		if live >= 0 {
			c = s.Live[live]
		}
		switch problems := slices.Concat(c.Failures, c.Refused.Messages()); {
		case c.NotJoined != "":
			t.add(failed, c.NotJoined, see("a-cluster-doesnt-join"))
		case live < 0:
			t.add(failed, "no server that answered has contact with its agent", "run pentad doctor machine at the agent, or pentad doctor cluster for Kubernetes; "+see("a-cluster-is-silent"))
		case c.Expired:
			t.add(failed, "its endpoints are withdrawn", see("endpoints-are-withdrawn-or-held-back"))
		case len(problems) > 0:
			is := warning
			if slices.ContainsFunc(c.Failures, stopsWork) {
				is = failed
			}
			t.add(is, plain.Few(problems, shown), "read its conditions: kubectl describe cluster "+c.Name)
		default:
			t.ok("its agent is connected, and reports no failure")
		}
	}
	for _, name := range s.Best.Undeclared {
		r.on("cluster", name).add(warning, "its agent is connected, but there is no such Cluster", "declare the Cluster, or stop the agent")
	}
}

// stopsWork reports whether a failure concerns a source or permits. A cluster keeps working with other failures, such as port conflicts.
func stopsWork(failure string) bool {
	code := reason.OfClusterFailure(failure)
	return code == reason.SourceFailed || code == reason.NoPermits
}

// relays checks that both relays of a Kubernetes cluster are connected. The agent works without them, but data planes don't.
func (r *report) relays(cluster string, e estate) {
	connected := map[string]bool{}
	for _, s := range e.measured() {
		for member := range s.checkup.Versions {
			if strings.HasPrefix(member, "relay "+cluster+"/") {
				connected[member] = true
			}
		}
	}
	const remedy = "pentad doctor cluster shows the state of their pods"
	switch t := r.on("relays", cluster); {
	case len(connected) > 1:
		t.ok("%d are connected", len(connected))
	case len(e.measured()) < len(e.servers):
		t.add(unknown, fmt.Sprintf("%d connected to the servers that sent measurements", len(connected)), remedy)
	case len(connected) == 1:
		t.add(warning, "only one is connected", remedy)
	default:
		t.add(failed, "none is connected, so the cluster's data planes get no changes and no permits", remedy)
	}
}

func (r *report) outages(s Summary) {
	if s.Outages.Unknown != "" {
		r.on("users", "estate").add(unknown, s.Outages.Unknown, "follow the other remedies, and try again")
	} else if len(s.Outages.List) == 0 {
		r.on("users", "estate").ok("server %s knows of no outage", s.Best.Name)
	}
	if s.Outages.Services > 0 && s.Outages.CallsUnknown != "" {
		r.NotChecked = append(r.NotChecked, "whether calls fail, because "+s.Outages.CallsUnknown)
	}
	for _, o := range s.Outages.List {
		is := failed
		if o.Unknown {
			is = unknown
		}
		r.on("users", o.Subject()).add(is, o.Message, o.Remedy)
	}
}
