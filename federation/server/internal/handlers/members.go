package handlers

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/routes"
	"pentad.dev/pentad/federation/server/internal/replica"
)

// Members lists and changes the Raft servers.
type Members struct {
	*replica.Replica
	Node *consensus.Node
	// List, Change and Transfer call the leader.
	List     func(context.Context) ([]*intentpb.MemberState, error)
	Change   func(context.Context, *intentpb.ChangeRequest) (done string, err error)
	Transfer func(ctx context.Context, to string) error
	// Refused reports whether an error of Change is this server's refusal.
	Refused func(error) bool
}

func (s *Members) listMembers(w http.ResponseWriter, r *http.Request) {
	states, err := s.List(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	page := answers.Members{Level: s.Machine.Level(), Cluster: s.Node.Folder().Cluster, Members: []answers.Member{}}
	for _, m := range states {
		page.Members = append(page.Members, MemberOf(m))
	}
	slices.SortFunc(page.Members, func(a, b answers.Member) int { return cmp.Compare(a.Name, b.Name) })
	routes.Answer(w, page)
}

// MemberOf returns the API's form of a server.
func MemberOf(m *intentpb.MemberState) answers.Member {
	r := m.GetServer()
	role, wanted := "none", "replica"
	switch {
	case m.GetVotes():
		role = "voter"
	case m.GetInRaft():
		role = "replica"
	}
	switch {
	case r.GetRemoved():
		wanted = "removed"
	case r.GetVoter():
		wanted = "voter"
	}
	return answers.Member{
		Name: r.GetName(), Region: r.GetRegion(), Center: r.GetCenter(), Role: role, Wanted: wanted,
		Leader: m.GetLeads(), Heard: time.Duration(m.GetHeardMs()) * time.Millisecond, Behind: m.GetBehind(), Level: r.GetLevel(),
		Version: r.GetVersion(), Folder: r.GetFolder(), Raft: r.GetRaft(), GRPC: r.GetGrpc(), API: r.GetApi(),
		Delay: time.Duration(m.GetDelayMs()) * time.Millisecond,
	}
}

func (s *Members) orderMember(w http.ResponseWriter, r *http.Request) {
	var order struct {
		Order string `json:"order"`
		Force bool   `json:"force"`
	}
	if err := decodeOrder(r, &order); err != nil {
		http.Error(w, fmt.Sprintf(`the body must be {"order": "promote", "demote" or "remove", "force": BOOL}: %v`, err),
			http.StatusBadRequest)
		return
	}
	what, ok := orders[order.Order]
	if !ok {
		http.Error(w, fmt.Sprintf("order: %q is not one of promote, demote, remove", order.Order), http.StatusUnprocessableEntity)
		return
	}
	done, err := s.Change(r.Context(), &intentpb.ChangeRequest{Name: r.PathValue("name"), Order: what, Force: order.Force})
	if err != nil {
		http.Error(w, status.Convert(err).Message(), s.orderStatus(err))
		return
	}
	routes.Answer(w, map[string]string{"message": done})
}

// orderStatus returns the HTTP status for the error of an operator's request.
func (s *Members) orderStatus(err error) int {
	switch code := status.Code(err); {
	case s.Refused(err), code == codes.NotFound, code == codes.OutOfRange, code == codes.InvalidArgument:
		return http.StatusUnprocessableEntity
	}
	return http.StatusServiceUnavailable
}

// orders maps the words in requests to their protobuf values.
var orders = map[string]intentpb.Order{
	"promote": intentpb.Order_ORDER_PROMOTE, "demote": intentpb.Order_ORDER_DEMOTE, "remove": intentpb.Order_ORDER_REMOVE,
}

// transfersIn limits the time of a leadership transfer.
const transfersIn = 5 * time.Second

// leadership has the JSON form of server.Leadership.
type leadership struct {
	Leader string `json:"leader"`
	Term   uint64 `json:"term"`
}

func (s *Members) leader(w http.ResponseWriter, _ *http.Request) {
	leader, _, term := s.Node.Leader()
	routes.Answer(w, leadership{Leader: leader, Term: term})
}

// transfer transfers the leadership to the voter that the body names.
func (s *Members) transfer(w http.ResponseWriter, r *http.Request) {
	var order struct {
		To string `json:"to"`
	}
	if err := decodeOrder(r, &order); err != nil {
		http.Error(w, fmt.Sprintf("the body must be {\"to\": SERVER}: %v", err), http.StatusBadRequest)
		return
	}
	if !slices.ContainsFunc(s.Node.Members(), func(m consensus.MemberStatus) bool { return m.ID == order.To && m.Voter }) {
		http.Error(w, fmt.Sprintf("to: %q is not a voter", order.To), http.StatusUnprocessableEntity)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), transfersIn)
	defer cancel()
	err := s.Transfer(ctx, order.To)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	s.Log.Info("leadership was handed over", "to", order.To)
	routes.Answer(w, leadership{Leader: order.To})
}
