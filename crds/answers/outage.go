package answers

import (
	"fmt"
	"strings"
	"time"
)

// Outages says whose calls fail, as one server knows it. It is a part of the server's status page.
type Outages struct {
	// Unknown says why the server can't tell. List may then lack outages.
	Unknown string `json:"unknown,omitempty"`
	// Unitizations, Stores and Services count what the server has looked at.
	Unitizations int `json:"unitizations"`
	Stores       int `json:"stores"`
	Services     int `json:"services"`
	// Vacant names the services without units in which the server has seen no instance for an hour, or never. List has them only if callers
	// report failures.
	Vacant []string `json:"vacant,omitempty"`
	// Unseen describes the former primaries of stores that are taken for closed, although nobody has seen them since a Disaster.
	Unseen []string `json:"unseen,omitempty"`
	// CallsUnknown says why the reports of callers are incomplete. List may then lack failing calls.
	CallsUnknown string `json:"callsUnknown,omitempty"`
	// List has the outages of Unitizations first, then those of Stores, then those of services.
	List []Outage `json:"list"`
}

// Outage is something that fails for users, or has lost the evidence that it works.
type Outage struct {
	// Kind is Unitization, Store or Service.
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Unit and Shards say which users it concerns. They are empty for a Store, and for a whole service.
	Unit   string   `json:"unit,omitempty"`
	Shards []Shards `json:"shards,omitempty"`
	// Unknown is true if evidence is missing, so calls may still succeed.
	Unknown bool `json:"unknown,omitempty"`
	// Since is the earliest time at which the server knew of it.
	Since time.Time `json:"since"`
	// Reason is for programs: one of the constants below. Message gives the evidence, and Remedy says what to do.
	Reason  string `json:"reason"`
	Message string `json:"message"`
	Remedy  string `json:"remedy"`
}

// Shards is an inclusive range of shards.
type Shards struct {
	From int `json:"from"`
	To   int `json:"to"`
}

// KindService is the Kind of an Outage that concerns a service.
const KindService = "Service"

// Reasons of outages.
const (
	// OutageNoLeader means that the server knows no leader. Permits may have ended, or the server's state may be old.
	OutageNoLeader = "NoLeader"
	// OutageMoving means that a switchover or a restore has closed the shards or the store.
	OutageMoving = "Moving"
	// OutageSilent means that the server doesn't hear the clusters with the instances or the primary.
	OutageSilent = "Silent"
	// OutageNoInstance means that no instance is ready.
	OutageNoInstance = "NoReadyInstance"
	// OutageNoRelay means that the server hears no relay in the center of an active cell.
	OutageNoRelay = "NoRelay"
	// OutageNoGuard means that no guard of an active cell asks for permits.
	OutageNoGuard = "NoGuard"
	// OutagePrimary means that the primary is down or closed, or that its state is unknown.
	OutagePrimary = "PrimaryFails"
	// OutageTwoWriters means that a database other than the primary accepts writes, or reports that it does.
	OutageTwoWriters = "TwoWriters"
	// OutageStandbys means that a Synchronous store has too few standbys to acknowledge a commit.
	OutageStandbys = "TooFewStandbys"
	// OutageStale means that relays can't render a service, or that data planes reject it.
	OutageStale = "StaleDataPlanes"
	// OutageCalls means that callers report failures.
	OutageCalls = "CallsFail"
	// OutageGateways means that the network gateways of a cluster are absent, or unfit for mutual TLS, or that its gateway
	// for users is absent.
	OutageGateways = "GatewaysFail"
)

// shownShards limits the ranges that Subject lists.
const shownShards = 8

// Subject names what fails, such as "users, shards 0-24 (unit rz01)".
func (o Outage) Subject() string {
	subject := o.Name
	if o.Kind != "Unitization" {
		subject = strings.ToLower(o.Kind) + " " + o.Name
	}
	var ranges []string
	for _, r := range o.Shards[:min(len(o.Shards), shownShards)] {
		if r.From == r.To {
			ranges = append(ranges, fmt.Sprint(r.From))
		} else {
			ranges = append(ranges, fmt.Sprintf("%d-%d", r.From, r.To))
		}
	}
	if len(o.Shards) > shownShards {
		ranges = append(ranges, "...")
	}
	switch {
	case len(ranges) == 1 && o.Shards[0].From == o.Shards[0].To:
		subject += ", shard " + ranges[0]
	case len(ranges) > 0:
		subject += ", shards " + strings.Join(ranges, ",")
	}
	if o.Unit != "" {
		subject += " (unit " + o.Unit + ")"
	}
	return subject
}
