package apply

import (
	"encoding/json"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
)

const inventoryPrefix, inventoryLabel, inventoryKey = "pentad-app-", "pentad.dev/inventory", "inventory.json"

// inventory lists all that an application may have in the cluster. It is stored in a ConfigMap.
type inventory struct {
	UID     string           `json:"uid"`
	Objects map[string]entry `json:"objects"` // by ID
	// Pulled names the pods that have pulled their images.
	Pulled []string `json:"pulled,omitempty"`
	// Newest is the highest number of a release that the cluster was told to run.
	Newest int64 `json:"newest,omitempty"`
	// PastJobs has a hash of the ID and the template of each completed Job that no entry describes, the oldest first.
	PastJobs []string `json:"pastJobs,omitempty"`
	// Hooks has a record for each of the last releases with hooks, the oldest first.
	Hooks []*hookRecord `json:"hooks,omitempty"`
	// Elsewhere has the keys of the Jobs and hooks that another cluster runs, and Unchosen the units whose turn another cluster had last.
	Elsewhere []string `json:"elsewhere,omitempty"`
	Unchosen  []string `json:"unchosen,omitempty"`
	// Loans has the autoscalers of others whose minimum the agent has raised, by ID.
	Loans map[string]loan `json:"loans,omitempty"`

	stored *unstructured.Unstructured // nil if there is none
	watch  *watch
}

type entry struct {
	Version  string `json:"version"`
	Resource string `json:"resource"`
	Role     role   `json:"role,omitempty"`
	// Created says that the agent has created the object. Agents below level 6 don't record that.
	Created bool `json:"created,omitempty"`
	// ReadyIn is the first good release that was ready with a precious object. A rollback behind that release clears it.
	ReadyIn int64 `json:"readyIn,omitempty"`
	// Left marks an object that was orphaned without a request. The entry stays so that reports name the object.
	Left bool `json:"left,omitempty"`
	// Started and Completed are the hashes of the pod templates with which a Job was last applied, and has completed.
	Started   string `json:"started,omitempty"`
	Completed string `json:"completed,omitempty"`
}

// role says which part of an order an object belongs to.
type role string

const roleRun, roleCanary, roleNext, rolePull role = "", "canary", "next", "pull"

func (a *Applier) inventories() scope {
	return scope{resource: configMaps, namespace: a.config.Namespace, selector: inventoryLabel}
}

// loadInventory reads the inventory. An order to run takes it over at once, before a removal of the earlier uid can use it.
func (p *pass) loadInventory(order application.Order) error {
	name := inventoryPrefix + p.app.name
	w, stored, err := p.read(p.inventories(), place{p.config.Namespace, name})
	if err != nil {
		return err
	}
	if text(stored, "metadata", "uid") == p.app.deleted {
		stored = nil
	}
	p.inventory = inventory{Objects: map[string]entry{}, stored: stored, watch: w}
	if stored != nil {
		if json.Unmarshal([]byte(text(stored, "data", inventoryKey)), &p.inventory) != nil || p.inventory.Objects == nil {
			return fmt.Errorf("the inventory in ConfigMap %s/%s is damaged; delete it, and the agent writes a new one", p.config.Namespace, name)
		}
	}
	if order.UID == "" || order.Remove || order.UID == p.inventory.UID {
		return nil
	}
	p.inventory.UID = order.UID
	p.inventory.Newest = 0 // a new Application numbers its releases from 1
	return p.saveInventory()
}

func (i *inventory) add(o *object) {
	e, known := i.Objects[o.id]
	if !known || e.Left || o.action == adopt {
		e.Created = o.live == nil
		e.ReadyIn = 0
		e.Left = false
	}

	e.Version, e.Resource, e.Role = o.resource.Version, o.resource.Resource, o.role
	if o.role == roleCanary && annotation(o.declared, manifest.CanaryOf) == "" { // no copy, so the stable release may come to need it
		e.Role = roleRun
	}
	i.Objects[o.id] = e
}

// drop removes the entry of an object that was discarded.
func (i *inventory) drop(o *object) {
	i.rememberJob(o.id, i.Objects[o.id].Completed)
	delete(i.Objects, o.id)
}

func (i *inventory) has(o *object) bool {
	_, ok := i.Objects[o.id]
	return ok
}

// saveInventory writes the inventory if it has changed. It fails if another writer came first.
func (p *pass) saveInventory() (err error) {
	i := &p.inventory
	encoded, _ := json.Marshal(i) // it has only strings, numbers and booleans
	if i.stored == nil && len(i.Objects)+len(i.Elsewhere)+len(i.Loans) == 0 || text(i.stored, "data", inventoryKey) == string(encoded) {
		return nil
	}
	object := newObject("ConfigMap", place{p.config.Namespace, inventoryPrefix + p.app.name})
	object.SetLabels(map[string]string{inventoryLabel: "true"})
	set(object, string(encoded), "data", inventoryKey)
	client := p.cluster.Resource(configMaps).Namespace(p.config.Namespace)
	if i.stored == nil {
		object, err = client.Create(p.ctx, object, metav1.CreateOptions{})
	} else {
		object.SetResourceVersion(i.stored.GetResourceVersion())
		object, err = client.Update(p.ctx, object, metav1.UpdateOptions{})
	}
	if err != nil {
		p.again = true
		return fmt.Errorf("write the inventory: %w", err)
	}
	i.stored = object
	i.watch.written(object)
	return nil
}
