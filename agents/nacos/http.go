package nacos

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"pentad.dev/pentad/agents/registry/remote"
)

// Nacos 2 and r-nacos have only the first path, and Nacos 3.2 has only the second (InstanceOpenApiController).
const (
	pathInstance   = "/v1/ns/instance"
	pathInstanceV3 = "/v3/client/ns/instance"
)

// write registers an instance with POST, deregisters it with DELETE, and sends its heartbeat with PUT. It uses HTTP, because an instance that
// is registered by gRPC would end with its connection. It begins with the version of the API that was served last.
func (c *client) write(ctx context.Context, method string, query url.Values) error {
	return c.servers.Try(ctx, func(address string) (err error) {
		last := c.v3.Load()
		for _, v3 := range []bool{last, !last} {
			switch {
			case v3:
				err = c.writeV3(ctx, address, method, query)
			case method == http.MethodPut:
				_, err = c.send(ctx, address, method, pathInstance+"/beat", query)
			default:
				_, err = c.send(ctx, address, method, pathInstance, query)
			}
			if !hasCode(err, http.StatusNotFound) && !hasCode(err, http.StatusGone) && !hasCode(err, http.StatusNotImplemented) {
				if err == nil {
					c.v3.Store(v3)
				}
				return err
			}
		}
		return fmt.Errorf("%s serves neither %s nor %s: check spec.nacos.contextPath", address, c.path(pathInstance), c.path(pathInstanceV3))
	})
}

// writeV3 translates a request for version 3, which takes a service's name without its group, and can report a failure with status 200.
func (c *client) writeV3(ctx context.Context, address, method string, query url.Values) error {
	query = maps.Clone(query)
	query.Set("serviceName", strings.TrimPrefix(query.Get("serviceName"), c.settings.Group+"@@"))
	if method == http.MethodPut {
		method = http.MethodPost
		query.Del("beat")
		query.Set("heartBeat", "true")
	}
	body, err := c.send(ctx, address, method, pathInstanceV3, query)
	if err != nil {
		return err
	}
	var result struct {
		Code    *int
		Message string
	}
	switch {
	case json.Unmarshal(body, &result) != nil || result.Code == nil:
		return fmt.Errorf("the answer of %s at %s is not Nacos' JSON: check spec.addresses and spec.nacos.contextPath", address, c.path(pathInstanceV3))
	case *result.Code != 0:
		return &refusal{address: address, request: method + " " + c.path(pathInstanceV3), code: *result.Code, text: result.Message}
	}
	return nil
}

// send sends a request of the HTTP API, and returns the body of an answer with status 200.
func (c *client) send(ctx context.Context, address, method, path string, query url.Values) (body []byte, err error) {
	err = c.withToken(ctx, address, func(token string) error {
		request := remote.Request{Method: method, Address: address, Path: c.path(path) + "?" + query.Encode(), Limit: maxHTTPAnswer}
		if token != "" {
			request.Header = http.Header{tokenHeader: {token}}
		}
		status, answer, err := c.http.Do(ctx, request)
		if body = answer; token != "" {
			body = []byte(strings.ReplaceAll(string(answer), token, "..."))
		}
		if err != nil || status == http.StatusOK {
			return err
		}
		return &refusal{address: address, request: method + " " + c.path(path), code: status, text: string(body)}
	})
	return body, err
}
