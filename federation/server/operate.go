package server

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/controller"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/switchover"
)

const (
	// transfersIn limits the time of a leadership transfer.
	transfersIn = 5 * time.Second
	maxOrder    = 4 << 10
)

// Leadership names the leader, as served by the API's page /pentad/leadership.
type Leadership struct {
	Leader string `json:"leader"`
	Term   uint64 `json:"term"`
}

// Explanation says what a switchover waits for, as served by the API's page /pentad/switchovers/NAME.
type Explanation = answers.Explanation

// operators serves the API's pages for operators, beside the API's objects.
type operators struct{ *Core }

// pages returns the handler of these pages. The API server allows viewers to read and admins to post.
func (s *operators) pages() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /pentad/leadership", func(w http.ResponseWriter, _ *http.Request) {
		leader, _, term := s.node.Leader()
		answer(w, Leadership{Leader: leader, Term: term})
	})
	mux.HandleFunc("POST /pentad/leadership", s.transfer)
	mux.HandleFunc("GET /pentad/status", func(w http.ResponseWriter, _ *http.Request) { answer(w, s.status()) })
	mux.HandleFunc("GET /pentad/switchovers/{name}", s.explain)
	mux.HandleFunc("GET /pentad/drain", s.drainPage)
	mux.HandleFunc("GET "+backupPath, s.backupPage)
	mux.HandleFunc("GET /pentad/reconciliation", s.reconciliationPage)
	s.memberPages(mux)
	s.identityPages(mux)
	s.servicePages(mux)
	return mux
}

func answer(w http.ResponseWriter, body any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(body) // an error means that the client has gone
}

// transfer transfers the leadership to the voter that the body names.
func (s *operators) transfer(w http.ResponseWriter, r *http.Request) {
	var order struct {
		To string `json:"to"`
	}
	decoder := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxOrder))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&order); err != nil {
		http.Error(w, fmt.Sprintf("the body must be {\"to\": SERVER}: %v", err), http.StatusBadRequest)
		return
	}
	if !slices.ContainsFunc(s.node.Members(), func(m consensus.MemberStatus) bool { return m.ID == order.To && m.Voter }) {
		http.Error(w, fmt.Sprintf("to: %q is not a voter", order.To), http.StatusUnprocessableEntity)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), transfersIn)
	defer cancel()
	err := s.backend.atLeader(ctx, call{
		here: func(ctx context.Context) error { return s.transferHere(ctx, order.To) },
		there: func(ctx context.Context, leader intentpb.IntentClient) error {
			_, err := leader.TransferLeadership(ctx, &intentpb.TransferLeadershipRequest{To: order.To})
			return err
		},
	})
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	s.log.Info("leadership was handed over", "to", order.To)
	answer(w, Leadership{Leader: order.To})
}

// transferHere does nothing if the voter already leads.
func (s *membership) transferHere(ctx context.Context, to string) error {
	if to == s.config.Name {
		return nil
	}
	return s.node.TransferLeadership(ctx, to)
}

// TransferLeadership implements the service Intent for the other servers.
func (f forwarded) TransferLeadership(
	ctx context.Context, request *intentpb.TransferLeadershipRequest,
) (*intentpb.TransferLeadershipResponse, error) {
	if !f.server.node.IsLeader() {
		return nil, toStatus(consensus.ErrNotLeader)
	}
	if err := f.server.transferHere(ctx, request.GetTo()); err != nil {
		return nil, toStatus(err)
	}
	return &intentpb.TransferLeadershipResponse{}, nil
}

// explain reports what a switchover waits for, from this server's replica and the reports that it receives.
func (s *operators) explain(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	view := s.machine.View()
	state, declared := view.Ownership(), view.Lookup()
	o := state.Switchovers[name]
	if o == nil {
		http.Error(w, fmt.Sprintf("switchover %q doesn't exist, as far as this server knows", name), http.StatusNotFound)
		return
	}
	e := Explanation{Waiting: state.Waiting(name)}
	heard := map[string]*intentpb.SessionProgress{}
	for _, p := range s.allProgress(r.Context()) {
		heard[p.GetSession()] = p
	}
	if o.Phase == switchover.PhasePlanned {
		e.Steps = s.rehearse(state, o, heard)
		if isDryRun(declared, name) {
			e.Waiting = "It is a dry run: it moves nothing and cannot be approved. To move, create a Switchover without spec.dryRun."
		}
	}
	e.Details = append(e.Details, relayDetails(state, o, heard)...)
	e.Details = append(e.Details, s.storeDetails(declared, state, o)...)
	s.explainKeepers(&e, declared, state, o)
	s.explainOutcome(r.Context(), &e, view, o)
	if s.ready() != nil {
		e.Details = append(e.Details, "server "+s.config.Name+" knows no leader, so this answer may be outdated")
	}
	answer(w, e)
}

// relayDetails describes the relays that a switchover waits for. They must acknowledge its freeze or, before the freeze,
// be able to.
func relayDetails(
	state switchover.State, o *switchover.Switchover, heard map[string]*intentpb.SessionProgress,
) (details []string) {
	concerned := state.Concerned(o.Name)
	if o.Phase == switchover.PhaseApproved && o.Mode != switchover.Disaster {
		concerned = controller.Awaited(state, o)
	}
	for _, id := range concerned {
		session := state.Sessions[id]
		said := "no server that can be reached has heard from it"
		if p := heard[id]; p != nil {
			said = fmt.Sprintf("last heard %s ago", time.Duration(p.GetAgeMs())*time.Millisecond)
		}
		if session.Closed {
			said += "; its session is closed, and will be removed when its permits have ended"
		}
		details = append(details, fmt.Sprintf("relay %s must acknowledge the freeze: %s", session.Name, said))
	}
	return details
}

// storeDetails describes the members with webhooks that have not completed their orders, from their agents' reports.
func (s *operators) storeDetails(declared v1alpha1.Lookup, state switchover.State, o *switchover.Switchover) (details []string) {
	for _, move := range o.Plan.Stores {
		store := state.Stores[move.Store]
		if store == nil || store.Order == nil || store.Order.UID != o.UID {
			continue
		}
		if object, ok := declared.Store(move.Store); ok && object.Spec.HasKeepers() {
			continue
		}
		members := store.Members
		if store.Order.Member != "" {
			members = []string{store.Order.Member}
		}
		for _, member := range members {
			if said := s.memberProblem(move.Store, member, store.Order); said != "" {
				details = append(details, fmt.Sprintf("store %s, member %s: %s", move.Store, member, said))
			}
		}
	}
	return details
}

// memberProblem returns an empty string if the member has completed its order.
func (s *operators) memberProblem(store, member string, order *switchover.Order) string {
	said := s.reportOf(store, member)
	ordered := fmt.Sprintf("ordered to %s with token %d", order.Action, order.Token)
	switch {
	case said == nil:
		return ordered + "; its agent has never reported"
	case said.GetError() != "":
		return ordered + ": " + said.GetError()
	case said.GetSwitchoverUid() == order.UID && int(said.GetStep()) == order.Step:
		return ""
	}
	return ordered + "; its agent has not reported the result yet"
}

// reportOf returns the last report of the agent that drives a store's member, or nil.
func (s *operators) reportOf(store, member string) *modelpb.StoreReport {
	declared := s.machine.View().Lookup()
	for _, id := range s.feeds.IDs() {
		cluster, source, ok := model.SplitFeedID(id)
		if !ok || source != model.ReportsSource || !controller.Drives(declared, cluster, store, member) {
			continue
		}
		log, ok := s.feeds.Get(id)
		if !ok {
			return nil
		}
		record, ok := log.Get(model.KindStoreReport, store)
		if !ok {
			return nil
		}
		said, err := model.DecodeStoreReport(record.Key, record.Value)
		if err != nil || said.GetMember() != member {
			return nil
		}
		return said
	}
	return nil
}
