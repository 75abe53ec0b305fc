package serve

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	adminv3 "github.com/envoyproxy/go-control-plane/envoy/admin/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	statusv3 "github.com/envoyproxy/go-control-plane/envoy/service/status/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

const (
	// maxStatuses is the largest answer of the Client Status Discovery Service, in bytes. By default, gRPC clients refuse messages above
	// 4 MiB.
	maxStatuses = 7 << 19
	// maxStates is the same for an answer without contents, which can't be made smaller if it describes only one client. Clients must
	// raise their limit for it, as FetchClientResources does with maxAnswer.
	maxStates, maxAnswer = 60 << 20, 64 << 20
)

// clientStatus is the Client Status Discovery Service.
type clientStatus struct {
	statusv3.UnimplementedClientStatusDiscoveryServiceServer
	server *Server
}

// RegisterClientStatus adds the Client Status Discovery Service (CSDS) to a gRPC server, which only operators should reach. It shows the
// resources of each stream: their content here, and whether the client has accepted them.
func (s *Server) RegisterClientStatus(r grpc.ServiceRegistrar) {
	statusv3.RegisterClientStatusDiscoveryServiceServer(r, &clientStatus{server: s})
}

// StreamClientStatus answers each request of a stream.
func (c *clientStatus) StreamClientStatus(
	stream grpc.BidiStreamingServer[statusv3.ClientStatusRequest, statusv3.ClientStatusResponse],
) error {
	for {
		req, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		resp, err := c.FetchClientStatus(stream.Context(), req)
		if err != nil {
			return err
		}
		if err := stream.Send(resp); err != nil {
			return err
		}
	}
}

// FetchClientStatus returns the clients that match any of the matchers, or all if there are none.
func (c *clientStatus) FetchClientStatus(_ context.Context, req *statusv3.ClientStatusRequest) (*statusv3.ClientStatusResponse, error) {
	for i, m := range req.GetNodeMatchers() {
		if len(m.GetNodeMetadatas()) > 0 || m.GetNodeId().GetSafeRegex() != nil || m.GetNodeId().GetCustom() != nil {
			return nil, status.Errorf(codes.InvalidArgument,
				"node_matchers[%d]: relays match only node_id, by exact, prefix, suffix or contains", i)
		}
	}
	limit, remedy := maxStatuses, "choose clients with node_matchers, or set exclude_resource_contents"
	if req.GetExcludeResourceContents() {
		limit, remedy = maxStates, "choose fewer clients with node_matchers"
	}
	out, size := &statusv3.ClientStatusResponse{}, 0
	for _, st := range c.server.sorted() {
		config := st.config(req.GetNodeMatchers(), !req.GetExcludeResourceContents())
		if config == nil {
			continue
		}
		if size += proto.Size(config); size > limit {
			return nil, status.Errorf(codes.ResourceExhausted, "the answer would have more than %d bytes: %s", limit, remedy)
		}
		out.Config = append(out.Config, config)
	}
	return out, nil
}

// config returns the state of a stream's resources, or nil if no matcher matches its node.
func (st *stream) config(matchers []*matcherv3.NodeMatcher, contents bool) *statusv3.ClientConfig {
	st.mu.Lock()
	defer st.mu.Unlock()
	matches := func(m *matcherv3.NodeMatcher) bool { return matchesText(m.GetNodeId(), st.node) }
	if st.core == nil || len(matchers) > 0 && !slices.ContainsFunc(matchers, matches) {
		return nil
	}
	out := &statusv3.ClientConfig{Node: &corev3.Node{Id: st.node}, ClientScope: st.identity}
	table := st.core.table
	table.mu.RLock()
	defer table.mu.RUnlock()
	st.core.drain() // a stalled stream has left changes in its inbox
	for _, sub := range st.core.order {
		for _, res := range st.core.all(sub, table.shelves[sub.kind.url]) {
			one := sub.state(res)
			if d := st.core.inbox.demand; st.core.withheld(sub.kind.url, res.name) || d != nil && d.markers[res.name] {
				one.ConfigStatus, one.ClientStatus, one.VersionInfo = statusv3.ConfigStatus_NOT_SENT, adminv3.ClientResourceStatus_REQUESTED, ""
			}
			if sub.kind.incremental && one.VersionInfo != "" {
				one.VersionInfo = res.version()
			}
			if body := res.body(); contents && body != nil {
				one.XdsConfig = &anypb.Any{}
				if proto.Unmarshal(body, one.XdsConfig) != nil {
					one.XdsConfig = nil
				}
			}
			out.GenericXdsConfigs = append(out.GenericXdsConfigs, one)
		}
	}
	return out
}

// matchesText reports whether a text matches. Nil matches everything.
func matchesText(m *matcherv3.StringMatcher, text string) bool {
	fold := func(s string) string {
		if m.GetIgnoreCase() {
			return strings.ToLower(s)
		}
		return s
	}
	text = fold(text)
	switch p := m.GetMatchPattern().(type) {
	case *matcherv3.StringMatcher_Exact:
		return text == fold(p.Exact)
	case *matcherv3.StringMatcher_Prefix:
		return strings.HasPrefix(text, fold(p.Prefix))
	case *matcherv3.StringMatcher_Suffix:
		return strings.HasSuffix(text, fold(p.Suffix))
	case *matcherv3.StringMatcher_Contains:
		return strings.Contains(text, fold(p.Contains))
	}
	return true
}

// state returns what is known about a client's state of a resource. A client that refuses a response doesn't say which resources were
// wrong, so all of them count as refused until it accepts them.
func (sub *subscription) state(res *resource) *statusv3.ClientConfig_GenericXdsConfig {
	out := &statusv3.ClientConfig_GenericXdsConfig{
		TypeUrl: sub.kind.url, Name: res.name, ConfigStatus: statusv3.ConfigStatus_SYNCED, ClientStatus: adminv3.ClientResourceStatus_REQUESTED,
	}
	_, refused := sub.denied[res.name]
	_, due := sub.due[res.name]
	_, changed := sub.changed[res.name]
	switch {
	case refused:
		out.ConfigStatus, out.ClientStatus = statusv3.ConfigStatus_ERROR, adminv3.ClientResourceStatus_NACKED
		out.ErrorState = &adminv3.UpdateFailureState{
			Details: sub.nack.Message, VersionInfo: sub.nack.Version, LastUpdateAttempt: timestamppb.New(sub.nack.At),
		}
	case due, changed, !sub.shown:
		out.ConfigStatus = statusv3.ConfigStatus_NOT_SENT
	case slices.ContainsFunc(sub.flight, func(f flight) bool { return f.has(res.name) }):
		out.ConfigStatus = statusv3.ConfigStatus_STALE
	case res.missing:
		out.ClientStatus = adminv3.ClientResourceStatus_DOES_NOT_EXIST
	default:
		out.ClientStatus = adminv3.ClientResourceStatus_ACKED
	}
	if out.ConfigStatus == statusv3.ConfigStatus_SYNCED && !sub.ackedAt.IsZero() {
		out.VersionInfo, out.LastUpdated = sub.acked, timestamppb.New(sub.ackedAt)
	}
	return out
}

// ClientResource is a resource that a data plane requests.
type ClientResource struct {
	Type string `json:"type"`
	Name string `json:"name"`
	// State is one of the constants below.
	State   string `json:"state"`
	Version string `json:"version,omitempty"`
	// Reason says why the data plane refused the resource.
	Reason string `json:"reason,omitempty"`
}

// The states of a ClientResource.
const (
	StateAccepted = "accepted"
	StateAbsent   = "does not exist"
	StateSent     = "not answered"
	StateNotSent  = "not sent yet"
	StateRefused  = "refused"
)

// FetchClientResources returns the resources of a data plane from the Client Status Discovery Service at conn, sorted by type and name.
func FetchClientResources(ctx context.Context, conn grpc.ClientConnInterface, node string) ([]ClientResource, error) {
	resp, err := statusv3.NewClientStatusDiscoveryServiceClient(conn).FetchClientStatus(ctx, &statusv3.ClientStatusRequest{
		NodeMatchers: []*matcherv3.NodeMatcher{{
			NodeId: &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_Exact{Exact: node}},
		}},
		ExcludeResourceContents: true,
	}, grpc.MaxCallRecvMsgSize(maxAnswer))
	if err != nil {
		return nil, err
	}
	states := map[statusv3.ConfigStatus]string{
		statusv3.ConfigStatus_SYNCED: StateAccepted, statusv3.ConfigStatus_STALE: StateSent, statusv3.ConfigStatus_NOT_SENT: StateNotSent,
		statusv3.ConfigStatus_ERROR: StateRefused,
	}
	var all []ClientResource
	for _, client := range resp.GetConfig() {
		for _, c := range client.GetGenericXdsConfigs() {
			r := ClientResource{
				Type: c.GetTypeUrl(), Name: c.GetName(), State: states[c.GetConfigStatus()], Version: c.GetVersionInfo(),
				Reason: c.GetErrorState().GetDetails(),
			}
			if c.GetClientStatus() == adminv3.ClientResourceStatus_DOES_NOT_EXIST {
				r.State = StateAbsent
			}
			all = append(all, r)
		}
	}
	slices.SortFunc(all, func(a, b ClientResource) int {
		return cmp.Or(strings.Compare(a.Type, b.Type), strings.Compare(a.Name, b.Name))
	})
	return all, nil
}
