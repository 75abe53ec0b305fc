package kubernetes

import (
	"iter"

	"google.golang.org/protobuf/encoding/protowire"

	"pentad.dev/pentad/federation/model/modelpb"
)

// Numbers of fields in modelpb.
const (
	sliceEndpoints       protowire.Number = 3
	sliceLaneEndpoints   protowire.Number = 6
	sliceCanaryEndpoints protowire.Number = 8
	endpointAddress      protowire.Number = 1
	endpointState        protowire.Number = 3
)

// statesIn returns the states in an EndpointSlice's record, by address. It decodes nothing else, because every change of a slice in which
// an endpoint isn't ready needs them.
func statesIn(record []byte) map[string]modelpb.EndpointState {
	states := map[string]modelpb.EndpointState{}
	for number, endpoint := range fieldsOf(record) {
		if number != sliceEndpoints && number != sliceLaneEndpoints && number != sliceCanaryEndpoints {
			continue
		}
		var address []byte
		var state uint64
		endpoint, _ = protowire.ConsumeBytes(endpoint)
		for number, value := range fieldsOf(endpoint) {
			switch number {
			case endpointAddress:
				address, _ = protowire.ConsumeBytes(value)
			case endpointState:
				state, _ = protowire.ConsumeVarint(value)
			}
		}
		states[string(address)] = modelpb.EndpointState(state)
	}
	return states
}

// fieldsOf yields the number and the encoded value of each field of a message.
func fieldsOf(message []byte) iter.Seq2[protowire.Number, []byte] {
	return func(yield func(protowire.Number, []byte) bool) {
		for len(message) > 0 {
			number, kind, tag := protowire.ConsumeTag(message)
			if tag < 0 {
				return
			}
			size := protowire.ConsumeFieldValue(number, kind, message[tag:])
			if size < 0 || !yield(number, message[tag:tag+size]) {
				return
			}
			message = message[tag+size:]
		}
	}
}
