package nacos

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"pgregory.net/rapid"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/suite"
)

const (
	ready     = modelpb.EndpointState_ENDPOINT_STATE_READY
	draining  = modelpb.EndpointState_ENDPOINT_STATE_DRAINING
	unhealthy = modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY
)

func decodeService(info string, f faults) ([]registry.Instance, error) {
	m, err := decodeMessage(payload{body: []byte(`{"serviceInfo":` + info + `}`)})
	if err != nil {
		return nil, err
	}
	return m.instances(f)
}

// checkStates decodes instances in each state.
func checkStates(f faults) error {
	for _, c := range []struct {
		fields    string
		protected bool
		want      registry.Instance
	}{
		{`"metadata":null`, false, registry.Instance{Weight: 100}},
		{`"weight":2.5,"metadata":{"v":"1"}`, false, registry.Instance{Weight: 250, Metadata: map[string]string{"v": "1"}}},
		{`"weight":0.001`, false, registry.Instance{Weight: 1}},
		{`"weight":1e300`, false, registry.Instance{Weight: 1_000_000}},
		{`"weight":0`, false, registry.Instance{State: draining}},
		{`"enabled":false`, false, registry.Instance{Weight: 100, State: draining}},
		{`"healthy":false`, false, registry.Instance{Weight: 100, State: unhealthy}},
		{`"healthy":true`, true, registry.Instance{Weight: 100, StateUnknown: true}},
		{`"weight":0`, true, registry.Instance{State: draining}},
	} {
		c.want.ID, c.want.Host, c.want.Port = "[::1]:80#A", "::1", 80
		if c.want.Metadata == nil {
			c.want.Metadata = map[string]string{}
		}
		c.want.Metadata["clusterName"] = "A"
		got, err := decodeService(fmt.Sprintf(`{"reachProtectionThreshold":%t,"hosts":[{"ip":"::1","port":80,"clusterName":"A",%s}]}`, c.protected, c.fields), f)
		if err != nil || !reflect.DeepEqual(got, []registry.Instance{c.want}) {
			return fmt.Errorf("%s: got %+v, %v, want %+v", c.fields, got, err, c.want)
		}
	}
	return nil
}

func TestWeightsAndHealthBecomeStates(t *testing.T) {
	if err := checkStates(faults{}); err != nil {
		t.Error(err)
	}
}

func TestPlantedWrongStatesAreFound(t *testing.T) {
	suite.Planted(t)
	for _, f := range []faults{{callWeightZero: true}, {trustProtection: true}} {
		if checkStates(f) == nil {
			t.Errorf("not found: %+v", f)
		}
	}
}

func TestABadInstanceIsReportedAlone(t *testing.T) {
	got, err := decodeService(`{"hosts":[{"ip":"::1","port":"http"},{"ip":"::1","port":80}]}`, faults{})
	if err != nil || len(got) != 2 || got[0].Err == nil || got[1].Err != nil {
		t.Errorf("got %+v, %v, want an error in the first instance only", got, err)
	}
}

func TestAnAnswerWithoutAServiceIsNotAnEmptyService(t *testing.T) {
	if got, err := decodeService(`null`, faults{}); err == nil {
		t.Errorf("got %v, want an error", got)
	}
}

func TestAnInstanceThatIsListedTwiceHasTheWorseState(t *testing.T) {
	got, err := decodeService(`{"hosts":[{"ip":"::1","port":80},{"ip":"::1","port":80,"weight":0},{"ip":"::1","port":80}]}`, faults{})
	if err != nil || len(got) != 1 || got[0].State != draining {
		t.Errorf("got %+v, %v, want one draining instance", got, err)
	}
}

func TestAnEntryBesideANativeInstanceStaysTheSinks(t *testing.T) {
	got, err := decodeService(`{"hosts":[{"ip":"::1","port":80,"metadata":{"pentad-origin":"a/b/c"}},{"ip":"::1","port":80}]}`, faults{})
	if err != nil || len(got) != 2 || !holdersOf(got, "a/b/c")["[::1]:80"].own || !holdersOf(got, "x/y/z")["[::1]:80"].other {
		t.Errorf("got %+v, %v, want two instances with different owners", got, err)
	}
}

func TestARegistrationDecodesToTheStoredEntry(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := new(client)
		c.settings.Persistent = rapid.Bool().Draw(t, "persistent")
		state := rapid.SampledFrom([]modelpb.EndpointState{ready, draining, unhealthy}).Draw(t, "state")
		want, err := c.Stored(registry.Entry{Service: "orders", Instance: registry.Instance{
			Host: "::1", Port: 80, State: state, Weight: rapid.Uint32().Draw(t, "weight"), Origin: registry.Origin{"x/y/z", "a/b/c"},
			Metadata: rapid.MapOfN(rapid.StringMatching(`(preserved\.)?[a-c/]{1,4}`), rapid.StringN(0, 20, 60), 0, 8).Draw(t, "labels"),
		}})
		if err != nil || (want.State == ready) != (state == ready) {
			t.Fatalf("%v is stored as %v: %v", state, want.State, err)
		}
		metadata, _ := c.metadataOf(want)
		// r-nacos keeps a weight in 32 bits.
		body, _ := json.Marshal(object{"serviceInfo": object{"hosts": []object{{
			"ip": want.Host, "port": want.Port, "weight": float32(weightOf(want)), "metadata": metadata,
		}}}})
		wire, _ := codec{}.Marshal(&payload{kind: "QueryServiceResponse", token: rapid.String().Draw(t, "token"), body: body})
		wire = protowire.AppendVarint(protowire.AppendTag(wire, 9, protowire.VarintType), 1) // a field of a later version
		got, err := decodeWire(wire)
		want.ID = "[::1]:80##a/b/c"
		if err != nil || !reflect.DeepEqual(got, []registry.Instance{want.Instance}) {
			t.Fatalf("got %+v, %v, want %+v", got, err, want.Instance)
		}
	})
}

func TestEntriesThatNacosCannotHoldAreRefused(t *testing.T) {
	for want, entry := range map[string]registry.Entry{
		"spec.names.exceptions": {Service: "other@@orders"},
		"fewer labels":          {Service: "orders", Instance: registry.Instance{Metadata: map[string]string{"k": strings.Repeat("v", maxMetadata)}}},
	} {
		if _, err := new(client).Stored(entry); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func decodeWire(wire []byte) ([]registry.Instance, error) {
	var p payload
	if err := (codec{}).Unmarshal(wire, &p); err != nil {
		return nil, err
	}
	m, err := decodeMessage(p)
	if err != nil {
		return nil, err
	}
	return m.instances(faults{})
}

func FuzzPayload(f *testing.F) {
	seed, _ := codec{}.Marshal(&payload{kind: "NotifySubscriberRequest", token: "t", body: []byte(
		`{"serviceInfo":{"name":"a","hosts":[{"ip":"::1","port":80,"weight":1.5,"metadata":{"pentad-origin":"a/b/c"}},{"weight":-1},7,null]}}`)})
	f.Add(seed)
	f.Fuzz(func(t *testing.T, wire []byte) {
		instances, _ := decodeWire(wire)
		seen := map[string]bool{}
		for _, instance := range instances {
			if seen[instance.ID] || instance.Err == nil && instance.State == ready && instance.Weight == 0 {
				t.Errorf("%+v is listed twice, or is ready without a weight", instance)
			}
			seen[instance.ID] = true
		}
	})
}
