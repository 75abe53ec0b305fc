package intent

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"pentad.dev/pentad/crds/v1alpha1"
)

// setStatus replaces the status in an object's JSON, and keeps every other byte. So a client that proposes an object
// exactly as it read it proposes the same bytes.
func setStatus(value []byte, status any) []byte {
	encoded, err := json.Marshal(status)
	if err == nil {
		value, err = splice(value, "status", encoded)
	}
	if err != nil {
		panic(fmt.Sprintf("intent: the status of a valid object cannot be written: %v", err))
	}
	return value
}

// splice replaces the value of a field in a JSON object, or appends the field. The object must be valid, and must not repeat the field.
func splice(object []byte, name string, value []byte) ([]byte, error) {
	// The field is usually the last one. It is, if exactly one value lies between its name and the object's closing brace.
	label := `,"` + name + `":`
	if at := bytes.LastIndex(object, []byte(label+"{")); at >= 0 {
		start, end := at+len(label), bytes.LastIndexByte(object, '}')
		if start < end && object[end-1] == '}' && json.Valid(object[start:end]) {
			return slices.Concat(object[:start], value, object[end:]), nil
		}
	}
	d := json.NewDecoder(bytes.NewReader(object))
	if open, err := d.Token(); err != nil || open != json.Delim('{') {
		return nil, errors.Join(err, errors.New("not a JSON object"))
	}
	comma := ""
	for ; d.More(); comma = "," {
		key, err := d.Token()
		if err != nil {
			return nil, err
		}
		var old json.RawMessage
		if err := d.Decode(&old); err != nil {
			return nil, err
		}
		if end := int(d.InputOffset()); key == name {
			return bytes.Join([][]byte{object[:end-len(old)], value, object[end:]}, nil), nil
		}
	}
	if _, err := d.Token(); err != nil {
		return nil, err
	}
	end := int(d.InputOffset()) - 1
	member := fmt.Sprintf("%s%q:%s", comma, name, value)
	return bytes.Join([][]byte{object[:end], []byte(member), object[end:]}, nil), nil
}

func shardRange(from, to int) v1alpha1.ShardRange {
	return v1alpha1.ShardRange{From: int32(from), To: int32(to)}
}

// decimal returns a 64-bit number as a string, which all JSON clients can read. It returns an empty string for 0,
// which is never a valid epoch.
func decimal(n uint64) string {
	if n == 0 {
		return ""
	}
	return strconv.FormatUint(n, 10)
}
