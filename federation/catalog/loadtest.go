package catalog

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// MarkedCalls says what data planes do with the calls to a service that have the mark of a load test.
type MarkedCalls uint8

const (
	// MarkedIgnored applies while the estate has neither a load test nor reserved keys.
	MarkedIgnored MarkedCalls = iota
	// MarkedRefused applies outside the chain of a test. With reserved keys it also applies between tests, so the start of a test changes
	// only the services of its chain.
	MarkedRefused
	// MarkedApart applies to the chain in every state of its test.
	MarkedApart
)

// loadTests holds what the intent says about load tests.
type loadTests struct {
	records map[string]decoded[*modelpb.Marking]
	cutOff  bool
	// active is the result of Marking. expected says that a test exists, or that a Unitization reserves keys.
	active   *modelpb.Marking
	expected bool
}

// Marking returns the active load test, or nil. Its state is STOPPING while the holder is cut off. It is immutable, and RulesVersion grows
// when it changes.
func (c *Catalog) Marking() *modelpb.Marking { return c.intent.tests.active }

// SetCutOff sets whether the holder has lost contact with the servers, and would miss the end of a load test. It reports whether the result of
// Marking has changed. No service changes.
func (c *Catalog) SetCutOff(cutOff bool) bool {
	if c.intent.tests.cutOff == cutOff {
		return false
	}
	c.intent.tests.cutOff = cutOff
	return c.intent.chooseLoadTest()
}

func (c *Catalog) declareMarking(name string, value []byte) error {
	_, err := declare(c.intent.tests.records, name, value, model.DecodeMarking)
	if err != nil { // the unreadable record may have stopped the test
		delete(c.intent.tests.records, name)
	}
	return err
}

// chooseLoadTest updates the active test, and reports whether it has changed. The intent allows only one. If there were two, every catalog
// would use the first by name.
func (in *intent) chooseLoadTest() bool {
	var now *modelpb.Marking
	if names := slices.Sorted(maps.Keys(in.tests.records)); len(names) > 0 {
		now = proto.CloneOf(in.tests.records[names[0]].message)
		if in.tests.cutOff {
			now.State = modelpb.MarkingState_MARKING_STATE_STOPPING
		}
	}
	if proto.Equal(now, in.tests.active) {
		return false
	}
	in.tests.active = now
	in.rules++
	return true
}

// settleLoadTests runs after each batch of the intent. It touches the services whose MarkedCalls may have changed.
func (c *Catalog) settleLoadTests(touched changes) {
	tests, before := &c.intent.tests, c.intent.tests
	if c.intent.chooseLoadTest() {
		for _, service := range slices.Concat(before.active.GetServices(), tests.active.GetServices()) {
			touched.add(service)
		}
	}
	tests.expected = tests.active != nil
	for _, u := range c.intent.unitizations {
		tests.expected = tests.expected || u.message.ReservedKeys != nil
	}
	if tests.expected != before.expected {
		for service := range c.services {
			touched.add(service)
		}
	}
}

func (t *loadTests) markedCalls(service string) MarkedCalls {
	switch {
	case slices.Contains(t.active.GetServices(), service):
		return MarkedApart
	case t.expected:
		return MarkedRefused
	}
	return MarkedIgnored
}

// credential returns the SHA-256 of the credential that gateways accept for a service, or an empty string.
func (t *loadTests) credential(service string) string {
	if t.active.GetState() != modelpb.MarkingState_MARKING_STATE_RUNNING || t.markedCalls(service) != MarkedApart {
		return ""
	}
	return t.active.GetCredentialSha256()
}
