package readiness

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/control/changecontrol"
	"pentad.dev/pentad/unitization/recovery"
)

// drillEvery is the highest age of the last drill that is green.
const drillEvery = 90 * 24 * time.Hour

func (c *checker) checkQuorum() string {
	if c.Leaderless {
		c.add(unknown, "this server", "it knows no leader, so the plan and the owners may be old, and healthy regions may look dead",
			"ask a server in another region: a run needs a quorum")
	}
	var down []string
	place, left, needed := c.plan.Spec.Evacuate, 0, len(c.Voters)/2+1
	for _, v := range c.Voters {
		switch {
		case c.inside(v.Center) || place.Region != "" && v.Region == place.Region:
		case v.Up:
			left++
		default:
			down = append(down, v.Name)
		}
	}
	finding := fmt.Sprintf("%d of %d voters would remain, and a run needs %d", left, len(c.Voters), needed)
	if left+len(down) < needed {
		c.add(red, "the servers", finding, "run a majority of the voters outside "+c.Place)
	} else if left < needed {
		c.add(red, "the servers", finding, "restore the contact with "+few(down))
	}
	return finding
}

func (c *checker) checkCoverage() string {
	if len(c.run.Centers) == 0 {
		c.add(red, c.Place, "it has no declared Center", "declare its Centers, or delete the plan")
	}
	for _, name := range recovery.LeftBehind(c.Estate, &c.run) {
		c.add(red, name, "it takes writes in "+c.Place+", and no step of a Disaster moves it",
			"name the Unitization in a step's switchover, or a Store without units in its stores")
	}
	return "the steps cover everything that takes writes in " + c.Place
}

// checkOtherState is never red, because the state may be on storage that replicates itself.
func (c *checker) checkOtherState() string {
	for _, state := range recovery.OtherState(&c.run) {
		if state.Covered {
			c.add(green, state.Name, state.Verdict, "")
		} else {
			c.add(yellow, state.Name, state.Verdict, "keep it on storage that survives "+c.Place+", or add a hook that copies it")
		}
	}
	return ""
}

// checkJobs warns of workloads that only an order can stop, because a cluster that is cut off gets none.
func (c *checker) checkJobs() string {
	if c.Overlapping == nil {
		return ""
	}

	all := c.Overlapping(c.moves)
	for _, app := range slices.Sorted(maps.Keys(all)) {
		for _, workload := range all[app] {
			c.add(yellow, "application "+app, workload+" would keep running in "+c.Place+" during a network cut, while it also runs elsewhere",
				`give it the annotation pentad.dev/inject: "true", or pentad.dev/run: everywhere if it may run twice`)
		}
	}
	return ""
}

func (c *checker) checkSteps() string {
	for _, s := range c.run.Steps {
		if s.Problem != "" {
			c.add(red, "step "+s.Name, s.Problem, "give each unit a cell, and its store a member, in an open and undrained center outside "+c.Place)
		}
	}
	for _, stage := range c.plan.Spec.Stages {
		for _, s := range stage.Steps {
			c.checkNames(s)
		}
	}
	return "each step has what it needs: the command is `" + recovery.Command(&c.spec) + "`"
}

// checkNames looks for everything that a step names. It includes the steps of other modes, because drills rely on Ready too.
func (c *checker) checkNames(s v1alpha1.RecoveryStep) {
	need := func(exists bool, what string) {
		if !exists {
			c.add(red, "step "+s.Name, "there is no "+what, "declare it, or remove the name from the step")
		}
	}
	needCapacity := func(service string) {
		name, _ := c.Lookup.PolicyOf(service)
		p, ok := v1alpha1.Get[*v1alpha1.ServicePolicy](c.Lookup, name)
		need(ok && p.Spec.Capacity != nil, "ServicePolicy with spec.capacity for service "+service)
	}
	for _, name := range s.Switchover {
		need(c.Ownership.Maps[name] != nil, "Unitization "+name)
	}
	for _, name := range s.Stores {
		need(c.Ownership.Stores[name] != nil, "Store "+name)
	}
	for _, t := range s.Scale {
		if app, ok := v1alpha1.Get[*v1alpha1.Application](c.Lookup, t.Application); t.Name == "" {
			need(ok && app.Spec.Division != nil, "Application "+t.Application+" with spec.division")
		} else {
			needCapacity(t.Name)
		}
	}
	for _, service := range cmp.Or(s.Shift, &v1alpha1.ShiftStep{}).Services {
		needCapacity(service.Name)
	}
	if s.Hook != "" {
		c.needAgent("step "+s.Name, "the hook "+s.Hook, func(cluster string) bool { return c.HasHook(cluster, s.Hook) })
	}
}

func (c *checker) needAgent(subject, what string, has func(cluster string) bool) {
	remedy := "add or correct it in the configuration of an agent in another place"
	for cluster := range c.Lookup.Clusters() {
		if c.outside(cluster.Spec.Center) && has(cluster.Name) {
			if c.Heard(cluster.Name) {
				return
			}
			remedy = "check the silent agent of cluster " + cluster.Name
		}
	}
	c.add(red, subject, "no live agent outside "+c.Place+" has "+what, remedy)
}

func (c *checker) checkEntries() (good string) {
	for e := range v1alpha1.List[*v1alpha1.Entry](c.Lookup) {
		for _, ipv6 := range []bool{false, true} { // a client may have only one family
			if c.checkAddresses(e, ipv6) {
				good = "each Entry has a healthy address, and an agent that can write DNS, outside " + c.Place
			}
		}
		if dns := e.Spec.DNS; dns != nil && !slices.ContainsFunc(dns.Servers, func(s string) bool { return c.outside(dns.Centers[s]) }) {
			c.add(red, "entry "+e.Name, "all its name servers run in "+c.Place, "add a name server in another place")
		}
		if !slices.ContainsFunc(e.Spec.Addresses, func(a v1alpha1.EntryAddress) bool { return c.inside(a.Center) }) {
			continue
		}
		writers := c.Writers(e)
		c.needAgent("entry "+e.Name, "a DNS key or provider that works", func(cluster string) bool { _, ok := writers[cluster]; return ok })
		if e.Status.WrittenAt == nil {
			c.add(red, "entry "+e.Name, "DNS doesn't have its present answer: "+e.Status.Message, "see `pentad entry explain "+e.Name+"`")
		} else if !meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionReady) {
			c.add(yellow, "entry "+e.Name, "it is not Ready: "+e.Status.Message, "see `pentad entry explain "+e.Name+"`")
		}
		if e.Spec.DNS != nil {
			c.checkNameServers("entry "+e.Name, e.Spec.DNS, writers)
		}
	}
	return good
}

// checkNameServers looks for a surviving name server that accepts the updates of a surviving agent.
func (c *checker) checkNameServers(subject string, dns *v1alpha1.EntryDNS, writers map[string][]string) {
	var primaries []string
	for cluster := range c.Lookup.Clusters() {
		if c.outside(cluster.Spec.Center) {
			primaries = append(primaries, writers[cluster.Name]...)
		}
	}
	placed := func(server string) bool {
		_, declared := c.World.Centers[dns.Centers[server]]
		return declared || dns.Centers[server] == v1alpha1.ExternalNameServer
	}
	left := slices.DeleteFunc(slices.Clone(primaries), func(server string) bool { return c.inside(dns.Centers[server]) })
	const declare = "give each name server its Center, or " + v1alpha1.ExternalNameServer + ", in spec.dns.centers"
	switch unplaced := slices.DeleteFunc(slices.Clone(dns.Servers), placed); {
	case len(primaries) == 0: // the lack of a writer is red already
	case len(left) == 0:
		c.add(red, subject, "only name servers in "+c.Place+" accept updates: "+few(primaries), "run a primary in another place, and add it to spec.dns.servers")
	case !slices.ContainsFunc(left, placed):
		c.add(unknown, subject, "the name servers that accept updates may run in "+c.Place+": "+few(left), declare)
	case len(unplaced) > 0:
		c.add(yellow, subject, "the RTO stays unknown if one of these name servers dies too: "+few(unplaced), declare)
	}
}

// checkAddresses checks the addresses of one IP family, and reports whether the place has one of them.
func (c *checker) checkAddresses(e *v1alpha1.Entry, ipv6 bool) bool {
	lost, left := "", map[v1alpha1.AddressHealth]bool{}
	for _, a := range e.Spec.Addresses {
		switch i := slices.IndexFunc(e.Status.Addresses, func(s v1alpha1.EntryAddressStatus) bool { return s.IP == a.IP }); {
		case strings.Contains(a.IP, ":") != ipv6:
		case c.inside(a.Center):
			lost = a.IP
		case i < 0:
			left[v1alpha1.AddressUnknown] = true
		default:
			left[e.Status.Addresses[i].Health] = true
		}
	}
	passes := func(s v1alpha1.EntryAddressStatus) bool { return s.Health == v1alpha1.AddressHealthy }
	probesFail := e.Spec.Health != nil && left[v1alpha1.AddressDead] && !slices.ContainsFunc(e.Status.Addresses, passes)

	switch subject := "entry " + e.Name; {
	case lost == "" || left[v1alpha1.AddressHealthy]:
	case left[v1alpha1.AddressSlow]:
		c.add(yellow, subject, "only slow addresses could replace "+lost, "check their gateways")
	case left[v1alpha1.AddressUnknown] && e.Spec.Health == nil:
		c.add(yellow, subject, "nothing probes the addresses that could replace "+lost, "set spec.health")
	case left[v1alpha1.AddressUnknown]:
		c.add(unknown, subject, "too few agents report on the addresses that could replace "+lost, "see `pentad entry explain "+e.Name+"`")
	case probesFail && c.blamesStore(subject):
	default:
		c.add(red, subject, "no live address outside "+c.Place+" could replace "+lost, "add one of the same IP family to spec.addresses, or repair its gateway")
	}
	return lost != ""
}

// needsConsent reports whether the Disaster takes a risk that no standing approval of a Store covers.
func (c *checker) needsConsent() bool {
	return c.spec.AcceptDataLoss || slices.ContainsFunc(c.spec.WithoutStandby, func(name string) bool {
		store, _ := c.Lookup.Store(name)
		return !changecontrol.MayGoAlone(c.Lookup, c.Incarnation, store)
	})
}

func (c *checker) checkDrill() string {
	status := &c.plan.Status
	if (c.plan.Spec.Drill != nil || c.plan.Spec.Trigger != nil) && !status.Approval.Covers(status.PlanHash) {
		c.add(yellow, "", "this spec has no standing approval, so no drill begins and no trigger fires", "run `pentad recovery arm "+c.Name+"`")
	}
	if t := c.plan.Spec.Trigger; t != nil && t.Action == v1alpha1.TriggerRun && c.needsConsent() {
		c.add(yellow, "", "the trigger has the action Run, but only a person may accept a loss of data or go on without a standby",
			"give each store Synchronous standbys in two other places, arm its spec.failover, or be ready to run `"+
				recovery.Command(&c.spec)+"`")
	}
	if f := status.Fired; f != nil && c.plan.Spec.Trigger != nil {
		c.add(yellow, "", "the trigger has created recovery "+f.Recovery+", and won't fire again", "after the failback, run `pentad recovery arm "+c.plan.Name+"`")
	}
	if d := status.LastDrill; d != nil && (d.Result == v1alpha1.DrillFailed || d.Result == v1alpha1.DrillSkipped) {
		c.add(yellow, "", fmt.Sprintf("the drill of %s is %s: %s", d.Due.UTC().Format(time.DateOnly), d.Result, d.Message), "remove the cause before the next one")
	}
	if status.LastPassed == nil {
		remedy := "set spec.drill, and run `pentad recovery arm " + c.Name + "`"
		if c.plan.Spec.Drill != nil {
			remedy = "keep the plan armed and Ready until the next one"
		}
		c.add(yellow, "", "no scheduled drill has passed yet", remedy)
		return ""
	}
	finding := "a drill last passed on " + status.LastPassed.UTC().Format(time.DateOnly)
	if c.Now.Sub(status.LastPassed.Time) > drillEvery {
		c.add(yellow, "", finding, "schedule one at least every 90 days")
	}
	return finding
}
