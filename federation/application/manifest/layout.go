package manifest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Layout says how the declared objects of a release belong to cells. Its lists have IDs, in the declared order.
type Layout struct {
	// Cells says that the release needs a site.
	Cells bool
	// PerCell has the objects that each cell has for itself.
	PerCell []string
	// Active and Single have the workloads that orders start only in active cells, and only in the chosen cluster.
	Active, Single []string
	// Unleased has those of Active and Single without a sidecar. They go on in a cluster that is cut off.
	Unleased []string
	// Unconfined has the CronJobs of a release without Cells, which run in every cluster.
	Unconfined []string
	// Callees has the workloads that a cluster needs as soon as it runs any other.
	Callees []Callee
	// Accounts has the ServiceAccounts of injected pods, except where an override chooses another one.
	Accounts []Account
}

// Account is a ServiceAccount.
type Account struct{ Namespace, Name string }

// Layout describes the objects that Render returns for the empty variant.
func (c Content) Layout(objects []*unstructured.Unstructured) (l Layout) {
	l.Callees = c.callees(objects)
	if c.Cells == nil {
		for _, object := range objects {
			if kindOf(object) == kindCronJob {
				l.Unconfined = append(l.Unconfined, ID(object))
			}
		}
		return l
	}

	l.Cells = true
	copied := c.copied(objects)
	for _, object := range objects {
		id, run := ID(object), orderedRun(object)
		if copied[placedID(object)] {
			l.PerCell = append(l.PerCell, id)
		}
		if Injected(object) {
			l.Accounts = append(l.Accounts, c.accountsOf(object)...)
		}

		switch run {
		case RunEverywhere:
			continue
		case RunActive:
			l.Active = append(l.Active, id)
		case RunSingle:
			l.Single = append(l.Single, id)
		}
		if !Injected(object) {
			l.Unleased = append(l.Unleased, id)
		}
	}
	return l
}

func (c Content) accountsOf(object *unstructured.Unstructured) (accounts []Account) {
	const field = "serviceAccountName"
	for _, o := range c.Overrides {
		if patch, _ := json.Marshal(o.Patch); Matches(o.Target, ID(object)) && bytes.Contains(patch, []byte(field)) {
			return nil
		}
	}

	for _, pod := range PodSpecs(object) {
		name, _ := pod[field].(string)
		deprecated, _ := pod["serviceAccount"].(string)
		accounts = append(accounts, Account{cmp.Or(object.GetNamespace(), "default"), cmp.Or(name, deprecated, "default")})
	}
	return accounts
}

// OwnsClaims reports whether an object would get new, empty volumes under another name.
func OwnsClaims(object *unstructured.Unstructured) bool {
	return kindOf(object) == kindClaim || len(mapsAt(object.Object, "spec", "volumeClaimTemplates")) > 0
}

// Copies reports whether each cell has the object with this ID for itself.
func (l Layout) Copies(id string) bool { return slices.Contains(l.PerCell, id) }
