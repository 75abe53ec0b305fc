package routes

import (
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/controllers"
	"pentad.dev/pentad/internal/foundation/mark"
)

// All returns the table. The caller must not change it.
func All() Table { return table }

var table = append(Table{
	{
		// The first list of a large estate takes seconds, and the other routes must not wait for it.
		Pattern: "GET /v1/services", Role: Reader, Limit: OwnQueue, Audit: Failures,
		Summary: "Lists the services with their problems.",
		Input:   "`name` (a part of it), `namespace`, `cluster`, `problems=true`, `order=problems`, `limit`, `continue`",
		Answer:  answers.Services{},
	},
	{
		Pattern: "GET /v1/services/{name}", Role: Reader, Limit: SharedQueue, Audit: Failures,
		Summary: "Shows the endpoints of a service, and where each center's calls go.",
		Input:   "`limit`, `continue`",
		Answer:  answers.Service{},
	},
	{
		Pattern: "GET /v1/load", Role: Reader, Limit: SharedQueue, Audit: Failures,
		Summary: "Shows calls and errors by center, and the history of shifted services.",
		Input:   "`service`, repeated for each history",
		Answer:  answers.EstateLoad{},
	},
	{
		Pattern: "GET /v1/stores", Role: Reader, Limit: SharedQueue, Audit: Failures,
		Summary: "Lists the states of all Stores.",
		Answer:  answers.Stores{},
	},
	{
		Pattern: "GET /v1/stores/{name}", Role: Reader, Limit: SharedQueue, Audit: Failures,
		Summary: "Shows the state of a Store, with its last moves.",
		Answer:  answers.OneStore{},
	},
	{
		Pattern: "GET /v1/jobs", Role: Reader, Limit: SharedQueue, Audit: Failures,
		Summary: "Lists the jobs that run once in a unit, with their holders.",
		Answer:  answers.Jobs{},
	},
	{
		Pattern: "GET /v1/applications", Role: Reader, Limit: SharedQueue, Audit: Failures,
		Summary: "Lists the states of all Applications.",
		Answer:  answers.Applications{},
	},
	{
		Pattern: "GET /v1/recoveryplans", Role: Reader, Limit: SharedQueue, Audit: Failures,
		Summary: "Lists all RecoveryPlans with their readiness.",
		Answer:  answers.RecoveryPlans{},
	},
	{
		Pattern: "GET /v1/registries", Role: Reader, Limit: SharedQueue, Audit: Failures,
		Summary: "Lists the states of all Registries.",
		Answer:  answers.Registries{},
	},
	{
		Pattern: "GET /v1/shifts/{name}", Role: Reader, Limit: SharedQueue, Audit: Failures,
		Summary: "The same as `/v1/trafficshifts/{name}`.",
		Answer:  answers.Shift{},
	},
	{
		Pattern: "GET /v1/audit", Role: EstateReader, Limit: Concurrent, Audit: Always, HideMethods: true,
		Summary: "Returns [records of the audit trail](../guides/access/audit.md#the-api).",
		Input:   "`after`, `incarnation`, `last`, `before`, `match`, `only`, `afterFile`",
		Answer:  answers.Audit{},
	},
	{
		Pattern: "POST /v1/loadtests/{name}/heartbeat", Role: Operator, Limit: Concurrent, Audit: Failures,
		Summary: "Keeps a LoadTest running. It needs a leader.",
		Input:   "the test's credential in the header `" + mark.Header + "`",
		Answer:  answers.LoadTest{},
	},
	{
		Pattern: "GET /pentad/status", Role: Reader, Limit: Concurrent, Audit: Failures,
		Summary: "Returns this server's part of `pentad status`.",
	},
	{
		Pattern: "GET /pentad/switchovers/{name}", Role: Reader, Limit: Concurrent, Audit: Failures,
		Summary: "Explains what a Switchover waits for.",
		Answer:  answers.Explanation{},
	},
	{
		Pattern: "GET /pentad/drain", Role: Reader, Limit: Concurrent, Audit: Failures,
		Summary: "Predicts which traffic a drain would leave in some centers.",
		Input:   "`center`, repeated for each center",
	},
	{
		Pattern: "GET /pentad/reconciliation", Role: Reader, Limit: Concurrent, Audit: Always,
		Summary: "Lists what a restored estate waits for.",
		Answer:  answers.Reconciliation{},
	},
	{
		Pattern: "GET /pentad/backup", Role: EstateReader, Limit: Stream, Audit: Always,
		Summary: "Sends a backup file.",
	},
	{
		Pattern: "POST /pentad/checkup", Role: Admin, Limit: Concurrent, Audit: Always, HideMethods: true,
		Summary: "Measures connections, the disk and certificates for `pentad doctor`.",
	},
	{
		Pattern: "POST /pentad/log", Role: Admin, Limit: Concurrent, Audit: Always, HideMethods: true,
		Summary: "Returns the server's recent log as text.",
	},
	{
		Pattern: "GET /pentad/leadership", Role: Reader, Limit: Concurrent, Audit: Always,
		Summary: "Returns the `leader` and the `term`.",
	},
	{
		Pattern: "POST /pentad/leadership", Role: Admin, Limit: Concurrent, Audit: Always,
		Summary: "Transfers the leadership to a voter, and returns it as `leader`.",
		Input:   "body: `to`",
	},
	{
		Pattern: "GET /pentad/servers", Role: Reader, Limit: Concurrent, Audit: Always,
		Summary: "Lists the Raft servers.",
		Answer:  answers.Members{},
	},
	{
		Pattern: "POST /pentad/servers/{name}", Role: Admin, Limit: Concurrent, Audit: Always,
		Summary: "Changes a server's membership, and returns a `message`.",
		Input:   "body: `order` (`promote`, `demote` or `remove`), `force`",
	},
	{
		Pattern: "GET /pentad/tokens", Role: OwnerOrEstateReader, Limit: Concurrent, Audit: Always,
		Summary: "Lists the join tokens of servers, without their secrets.",
		Answer:  []answers.Token{},
	},
	{
		Pattern: "POST /pentad/tokens", Role: Admin, Limit: Concurrent, Audit: Always,
		Summary: "Creates a join token for a server.",
		Input:   "body: `ttl`",
		Answer:  answers.Token{},
	},
	{
		Pattern: "DELETE /pentad/tokens/{name}", Role: Admin, Limit: Concurrent, Audit: Always,
		Summary: "Revokes a join token, and returns a `message`.",
	},
	{
		Pattern: "GET /pentad/identities", Role: Reader, Limit: Concurrent, Audit: Always,
		Summary: "Lists the identities that are certified, invited or revoked.",
		Answer:  []answers.Identity{},
	},
	{
		Pattern: "GET /pentad/joining", Role: Reader, Limit: Concurrent, Audit: Always,
		Summary: "Returns the trust domain, its CAs and the servers' join addresses.",
		Answer:  answers.Joining{},
	},
	{
		Pattern: "POST /pentad/invitations/{role}/{name...}", Role: Admin, Limit: Concurrent, Audit: Always,
		Summary: "Creates a join token for an agent or a relay.",
		Input:   "body: `ttl`, `hosts`",
		Answer:  answers.Invitation{},
	},
	{
		Pattern: "POST /pentad/revocations/{role}/{name...}", Role: Admin, Limit: Concurrent, Audit: Always,
		Summary: "Revokes an identity, and returns a `message`.",
		Input:   "body: `reason`",
	},
	{
		Pattern: "DELETE /pentad/revocations/{role}/{name...}", Role: Admin, Limit: Concurrent, Audit: Always,
		Summary: "Undoes a revocation, and returns a `message`.",
	},
}, kindRoutes()...)

// kindRoutes declares GET /v1/PLURAL/{name} for each kind that acts.
func kindRoutes() (all Table) {
	// A kind needs an entry only if package answers has a type for its response.
	responses := map[string]any{
		v1alpha1.KindApplication:  answers.OneApplication{},
		v1alpha1.KindEntry:        answers.Entry{},
		v1alpha1.KindLoadTest:     answers.LoadTest{},
		v1alpha1.KindRecovery:     answers.Recovery{},
		v1alpha1.KindRecoveryPlan: answers.RecoveryPlan{},
		v1alpha1.KindRegistry:     answers.OneRegistry{},
		v1alpha1.KindTrafficShift: answers.Shift{},
	}

	for _, kind := range controllers.All() {
		if kind.Name == v1alpha1.KindStore { // it has rows of its own
			continue
		}
		plural := v1alpha1.Describe(kind.Name).Called().Plural
		all = append(all, Route{
			Pattern: "GET /v1/" + plural + "/{name}", Role: Reader, Limit: SharedQueue, Audit: Failures,
			Summary: "Shows the state of one " + kind.Name + ".",
			Answer:  responses[kind.Name],
		})
	}
	return all
}
