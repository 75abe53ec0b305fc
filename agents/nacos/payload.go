package nacos

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
)

// payload is the only message of Nacos' gRPC services (nacos_grpc_service.proto in its sources).
type payload struct {
	// kind is the name of a Java class, such as ServiceListRequest.
	kind string
	// token is sent as a header. It is never received.
	token string
	// body is JSON.
	body []byte
}

// The numbers of the fields.
const (
	payloadMetadata protowire.Number = 2
	payloadBody     protowire.Number = 3
	metadataType    protowire.Number = 3
	metadataHeaders protowire.Number = 7
	entryKey        protowire.Number = 1
	entryValue      protowire.Number = 2
	anyValue        protowire.Number = 2
)

// tokenHeader names the access token, in gRPC and in HTTP.
const tokenHeader = "accessToken"

// codec encodes a *payload for gRPC.
type codec struct{}

func (codec) Name() string { return "proto" }

func (codec) Marshal(v any) ([]byte, error) {
	p := v.(*payload)
	metadata := appendField(nil, metadataType, []byte(p.kind))
	if p.token != "" {
		metadata = appendField(metadata, metadataHeaders, appendField(appendField(nil, entryKey, []byte(tokenHeader)), entryValue, []byte(p.token)))
	}
	return appendField(appendField(nil, payloadMetadata, metadata), payloadBody, appendField(nil, anyValue, p.body)), nil
}

func (codec) Unmarshal(data []byte, v any) error {
	kind, err := field(data, payloadMetadata, metadataType)
	if err != nil {
		return err
	}
	body, err := field(data, payloadBody, anyValue)
	*v.(*payload) = payload{kind: string(kind), body: append([]byte(nil), body...)}
	return err
}

func appendField(message []byte, number protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(message, number, protowire.BytesType), value)
}

// field returns the bytes at a path of nested fields, or nil if the message has no such field.
func field(message []byte, path ...protowire.Number) ([]byte, error) {
	for _, want := range path {
		var found []byte
		for len(message) > 0 {
			number, kind, size := protowire.ConsumeField(message)
			if size < 0 {
				return nil, fmt.Errorf("the message is not a payload of Nacos: %w", protowire.ParseError(size))
			}
			if number == want && kind == protowire.BytesType {
				_, _, tag := protowire.ConsumeTag(message)
				found, _ = protowire.ConsumeBytes(message[tag:])
			}
			message = message[size:]
		}
		message = found
	}
	return message, nil
}
