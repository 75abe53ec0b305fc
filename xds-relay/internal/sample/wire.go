package sample

import (
	"bytes"
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"
)

// Field numbers.
const (
	fieldValue      = 2 // of google.protobuf.Any
	fieldLocalities = 2 // of ClusterLoadAssignment
	fieldEndpoints  = 2 // of LocalityLbEndpoints
	fieldPriority   = 5 // of LocalityLbEndpoints
)

// mark begins field 15, with the 12 bytes of Limits. Any has no such field, so a marked assignment still decodes as the whole one.
const mark = "\x7a\x0c"

// Mark marks a ClusterLoadAssignment, given as an encoded Any. Samples are runs of adjacent endpoints, so the endpoints of each
// locality should be sorted by a hash.
func Mark(body []byte, limits Limits) []byte {
	head, _ := binary.Append([]byte(mark), binary.BigEndian, limits) // can't fail for a value of a fixed size
	return append(head, body...)
}

// Read reads the result of Mark. It returns nil for other bytes, and if no sample would be within the limits.
func Read(marked []byte) *Assignment {
	rest, ok := bytes.CutPrefix(marked, []byte(mark))
	if !ok {
		return nil
	}
	var limits Limits
	n, err := binary.Decode(rest, binary.BigEndian, &limits)
	if err != nil {
		return nil
	}
	body, a, r := rest[n:], &Assignment{}, reader{}
	var values, localities [][]byte
	if values, a.envelope = r.split(body, fieldValue); len(values) != 1 {
		return nil
	}
	localities, a.fields = r.split(r.content(values[0]), fieldLocalities)
	for _, field := range localities {
		var l locality
		l.endpoints, l.fields = r.split(r.content(field), fieldEndpoints)
		priority, _ := r.split(l.fields, fieldPriority) // proto3 leaves out a priority of 0
		l.rank = min(1, len(priority))
		a.localities = append(a.localities, l)
	}
	if r.malformed || !a.fit(limits, len(body)) {
		return nil
	}
	return a
}

// reader takes encoded messages apart, and remembers whether one was malformed.
type reader struct{ malformed bool }

// split returns the fields of a message that have the number, each with its tag, and a copy of all others.
func (r *reader) split(message []byte, number protowire.Number) (found [][]byte, others []byte) {
	for len(message) > 0 {
		got, _, n := protowire.ConsumeField(message)
		switch {
		case n < 0:
			r.malformed = true
			return nil, nil
		case got == number:
			found = append(found, message[:n])
		default:
			others = append(others, message[:n]...)
		}
		message = message[n:]
	}
	return found, others
}

// content returns the message in a field that split has found.
func (r *reader) content(field []byte) []byte {
	_, kind, n := protowire.ConsumeTag(field)
	r.malformed = r.malformed || kind != protowire.BytesType
	content, _ := protowire.ConsumeBytes(field[n:])
	return content
}

func appendField(message []byte, number protowire.Number, content []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(message, number, protowire.BytesType), content)
}
