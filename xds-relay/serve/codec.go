package serve

import (
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
)

// codec passes on responses that are already encoded, and uses gRPC's own protobuf codec for everything else. So other services can
// share the server's port.
type codec struct{ proto encoding.CodecV2 }

// Codec returns the codec that a gRPC server needs for the responses of this package; ServerOptions includes it.
func Codec() encoding.CodecV2 { return codec{encoding.GetCodecV2(proto.Name)} }

// Codec is the package's Codec.
func (s *Server) Codec() encoding.CodecV2 { return Codec() }

// Marshal returns the buffers of a response without copying them.
func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	if r, ok := v.(*response); ok {
		return r.buffers(), nil
	}
	return c.proto.Marshal(v)
}

// wireReader is a message that decodes itself. It must not keep the bytes.
type wireReader interface{ UnmarshalWire([]byte) }

// Unmarshal uses gRPC's codec, unless the message decodes itself.
func (c codec) Unmarshal(data mem.BufferSlice, v any) error {
	reader, ok := v.(wireReader)
	if !ok {
		return c.proto.Unmarshal(data, v)
	}
	wire := data.MaterializeToBuffer(mem.DefaultBufferPool())
	defer wire.Free()
	reader.UnmarshalWire(wire.ReadOnlyData())
	return nil
}

// Name returns the name of gRPC's codec, so that clients get the expected content type.
func (c codec) Name() string { return proto.Name }
