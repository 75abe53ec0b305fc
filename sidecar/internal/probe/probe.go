// Package probe runs the probes of a container as the kubelet does, for a program that the kubelet doesn't start itself.
package probe

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	corev1 "k8s.io/api/core/v1"
)

// variable matches what the kubelet replaces in a command.
var variable = regexp.MustCompile(`\$\$|\$\([^)]*\)`)

// Run returns an error if a probe fails. Its port must be a number. podIP is the default of its host.
func Run(ctx context.Context, probe corev1.ProbeHandler, podIP string) error {
	address := func(host string, port int32) string {
		return net.JoinHostPort(cmp.Or(host, podIP), strconv.Itoa(int(port)))
	}

	switch {
	case probe.HTTPGet != nil:
		return get(ctx, probe.HTTPGet, address(probe.HTTPGet.Host, probe.HTTPGet.Port.IntVal))
	case probe.TCPSocket != nil:
		return connect(ctx, address(probe.TCPSocket.Host, probe.TCPSocket.Port.IntVal))
	case probe.GRPC != nil:
		return call(ctx, probe.GRPC, address("", probe.GRPC.Port))
	case probe.Exec != nil && len(probe.Exec.Command) > 0:
		return execute(ctx, probe.Exec.Command)
	}
	return errors.New("the probe has none of httpGet, tcpSocket, grpc and exec")
}

func connect(ctx context.Context, address string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	return conn.Close()
}

// get passes with a status from 200 to 399. It follows no redirect.
func get(ctx context.Context, action *corev1.HTTPGetAction, address string) error {
	target, err := url.Parse(action.Path)
	if err != nil {
		target = &url.URL{Path: action.Path}
	}
	target.Scheme, target.Host = strings.ToLower(string(cmp.Or(action.Scheme, corev1.URISchemeHTTP))), address

	request, err := http.NewRequestWithContext(ctx, http.MethodGet, target.String(), nil)
	if err != nil {
		return err
	}
	for _, header := range action.HTTPHeaders {
		request.Header.Add(header.Name, header.Value)
	}
	request.Host = request.Header.Get("Host")
	request.Header.Set("User-Agent", cmp.Or(request.Header.Get("User-Agent"), "kube-probe/pentad"))
	request.Header.Set("Accept", cmp.Or(request.Header.Get("Accept"), "*/*"))

	// The kubelet doesn't check the certificate either: it is rarely made for the pod's address.
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, io.LimitReader(response.Body, 1<<20)) // or the program would log a broken connection

	if response.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("GET %s: %s", action.Path, response.Status)
	}
	return nil
}

func call(ctx context.Context, action *corev1.GRPCAction, address string) error {
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	if err != nil {
		return err
	}
	defer conn.Close()

	answer, err := healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{Service: *cmp.Or(action.Service, new(""))})
	if err == nil && answer.GetStatus() != healthpb.HealthCheckResponse_SERVING {
		return fmt.Errorf("the gRPC health service says %s", answer.GetStatus())
	}
	return err
}

func execute(ctx context.Context, command []string) error {
	var words []string
	for _, word := range command {
		words = append(words, variable.ReplaceAllStringFunc(word, expand))
	}

	if err := exec.CommandContext(ctx, words[0], words[1:]...).Run(); err != nil {
		return fmt.Errorf("%s: %w", command[0], err)
	}
	return nil
}

func expand(reference string) string {
	if reference == "$$" {
		return "$"
	}
	if value, ok := os.LookupEnv(reference[2 : len(reference)-1]); ok {
		return value
	}
	return reference
}
