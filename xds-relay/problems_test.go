package relay

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/federation/discovery"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/internal/foundation/reason"
	"pentad.dev/pentad/process/suite"
)

// oversizedShift writes orders, and the shift "sale" whose weights make the routes of orders too large.
func oversizedShift(t *testing.T, h *held) {
	long := strings.Repeat("v", 60)
	slice := &modelpb.EndpointSlice{Service: "orders", PortNames: []string{"grpc"}}
	var split []string
	for i := range 8 {
		version := fmt.Sprint(long, i)
		split = append(split, fmt.Sprintf(`{"version":%q,"weight":1}`, version))
		details := &modelpb.EndpointDetails{Labels: map[string]string{"version": version}}
		slice.Endpoints = append(slice.Endpoints, &modelpb.Endpoint{Ports: []uint32{9000}, Details: details})
	}

	row := &modelpb.ShiftRow{From: "hz-a", To: map[string]int32{}}
	for i := range 40 {
		center := fmt.Sprint(long, i)
		row.To[center] = 1
		commit(t, intentLog(t, h),
			feed.Change{Kind: "Center", Key: center, Value: []byte(`{"spec":{"region":"any"}}`)},
			feed.Change{Kind: "Cluster", Key: center, Value: fmt.Appendf(nil, `{"spec":{"center":%q}}`, center)})

		for j, endpoint := range slice.GetEndpoints() {
			endpoint.Address = fmt.Sprintf("10.0.%d.%d", i, 1+j)
		}
		log := h.write(t, model.FeedID(center, "static"), nil)
		commit(t, log, serviceRecord(t, "orders"), recordOf(t, model.KindEndpointSlice, "orders/0", slice))
	}

	const route = `{"match":{"path":{"prefix":"/a"}}}`
	routes := route + strings.Repeat(","+route, 15)
	setPolicy(t, h, fmt.Sprintf(`"failover":[{"scope":"Center"}],"split":[%s],"routes":[%s]`, strings.Join(split, ","), routes))

	orders := &modelpb.ShiftedService{Name: "orders", Steered: true, Table: []*modelpb.ShiftRow{row}}
	sale := &modelpb.Shift{Name: "sale", Services: []*modelpb.ShiftedService{orders}}
	commit(t, intentLog(t, h), recordOf(t, model.KindShift, "sale", sale))
}

func TestAProblemNamesAnIgnoredShiftInAFieldOnlyFromItsLevel(t *testing.T) {
	suite.NoRace(t, "it renders routes of a megabyte")
	h := newHeld(t)
	oversizedShift(t, h)
	p := runWith(t, discovery.Config{Feeds: h, SilentAfter: time.Hour})

	named := func() string {
		for _, problem := range p.problems() {
			if _, inMessage := reason.OfRelayProblem(problem.Message); inMessage != "" {
				return fmt.Sprintf("message=%s field=%s", inMessage, problem.IgnoredShift)
			}
		}
		return fmt.Sprint(p.problems())
	}
	eventually(t, "message=sale field=", named)

	p.omissions.Store(true)
	eventually(t, "message=sale field=sale", named)
}
