package send

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"pentad.dev/pentad/internal/foundation/mark"
)

// Placeholder stands for the reserved key in a path, a header's value and a body.
const Placeholder = "{key}"

var (
	grpcMethod = regexp.MustCompile(`^[\w.]+/\w+$`)
	httpMethod = regexp.MustCompile(`^[A-Z]{0,20}$`)
	httpPath   = regexp.MustCompile(`^/[!"$-~]*$`)
	ownHeaders = []string{mark.Header, "host", "content-length", "transfer-encoding", "connection"}
)

// Request is one kind of request. It has either Path or GRPC.
type Request struct {
	// Host replaces the host of the gateway's URL, also as the name that its certificate must have.
	Host   string `json:"host,omitempty"`
	Method string `json:"method,omitempty"`
	Path   string `json:"path,omitempty"`
	// GRPC is a unary method, as PACKAGE.SERVICE/METHOD. Its Body is JSON.
	GRPC    string            `json:"grpc,omitempty"`
	Headers map[string]string `json:"headers,omitempty"`
	Body    string            `json:"body,omitempty"`
	// AllowRedirect counts a redirect as a success. By default it is an error, because a login page says nothing about capacity.
	AllowRedirect bool `json:"allowRedirect,omitempty"`
	// Weight is the request's share of the load. The default is 1.
	Weight int `json:"weight,omitempty"`
}

// Validate returns an error that begins with the name of a field. descriptors may be nil.
func (r Request) Validate(descriptors *protoregistry.Files) error {
	_, badPath := url.ParseRequestURI(r.Path)
	switch {
	case r.GRPC != "" && (!grpcMethod.MatchString(r.GRPC) || r.Path != "" || r.Method != ""):
		return fmt.Errorf("grpc: %q: must be a method such as shop.Orders/Place, in a request without path and method", r.GRPC)
	case r.GRPC == "" && (badPath != nil || !httpPath.MatchString(r.Path)):
		return fmt.Errorf("path: %q: must be a percent-encoded path such as /orders?user={key}, unless grpc is set", r.Path)
	case !httpMethod.MatchString(r.Method):
		return fmt.Errorf("method: %q: must be in upper case, as in POST", r.Method)
	case !httpguts.ValidHostHeader(r.Host):
		return fmt.Errorf("host: %q: must be a host name such as shop.example.com", r.Host)
	case r.Weight < 0 || r.Weight > 1000:
		return fmt.Errorf("weight: %d: must be from 1 to 1000", r.Weight)
	}
	for name, value := range r.Headers { // a value may be a secret
		if !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return fmt.Errorf("headers: %q: must be the name of an HTTP header, with a value on one line", name)
		}
		if slices.Contains(ownHeaders, strings.ToLower(name)) {
			return fmt.Errorf("headers: %q: remove it, because the generator sets this header", name)
		}
	}
	if r.GRPC != "" {
		if _, err := r.frame(descriptors, "1"); err != nil {
			return fmt.Errorf("body: %w", err)
		}
	}
	return nil
}

func fill(text, key string) string { return strings.ReplaceAll(text, Placeholder, key) }

// frame returns the body as a length-prefixed message of gRPC (doc/PROTOCOL-HTTP2.md in grpc/grpc).
func (r Request) frame(descriptors *protoregistry.Files, key string) ([]byte, error) {
	const prefix = 5
	frame := make([]byte, prefix)
	if r.Body == "" {
		return frame, nil
	}
	descriptors = cmp.Or(descriptors, protoregistry.GlobalFiles)
	found, _ := descriptors.FindDescriptorByName(protoreflect.FullName(strings.Replace(r.GRPC, "/", ".", 1)))
	method, ok := found.(protoreflect.MethodDescriptor)
	if !ok {
		return nil, fmt.Errorf("the method %s is unknown: set descriptors to a file from protoc --include_imports --descriptor_set_out", r.GRPC)
	}
	if method.IsStreamingClient() || method.IsStreamingServer() {
		return nil, errors.New("the method is a stream: choose a unary one")
	}
	message := dynamicpb.NewMessage(method.Input())
	if err := (protojson.UnmarshalOptions{Resolver: dynamicpb.NewTypes(descriptors)}).Unmarshal([]byte(fill(r.Body, key)), message); err != nil {
		return nil, fmt.Errorf("must be a %s in JSON: %w", method.Input().FullName(), err)
	}
	frame, err := proto.MarshalOptions{}.MarshalAppend(frame, message)
	if err != nil {
		return nil, err
	}
	binary.BigEndian.PutUint32(frame[1:], uint32(len(frame)-prefix))
	return frame, nil
}
