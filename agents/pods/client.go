package pods

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
)

// maxAnswer is the largest answer that a pod reads.
const maxAnswer = 1 << 20

// Client gets certificates for the pod that it runs in.
type Client struct {
	// Agent is the address of the cluster's agent, host:port.
	Agent string
	// Cluster is the name of the cluster. A token must not reach the agent of another one.
	Cluster string
	// Authorities are those that the agent's certificate must come from.
	Authorities []*x509.Certificate
}

// Certificate asks for a certificate for the key of a request. Name is empty for the pod's own name. It fails with join.ErrRefused if
// another attempt with the same token doesn't help.
func (c Client) Certificate(ctx context.Context, token, name string, request []byte) (*Certificate, error) {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	at := url.URL{Scheme: "https", Host: c.Agent, Path: Path, RawQuery: url.Values{"name": {name}}.Encode()}
	call, err := http.NewRequestWithContext(ctx, http.MethodPost, at.String(), bytes.NewReader(request))
	if err != nil {
		return nil, err
	}
	answer, err := c.send(call, token)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
	if err != nil {
		return nil, err
	}
	switch answer.StatusCode {
	case http.StatusOK:
		got := &Certificate{}
		return got, json.Unmarshal(body, got)
	case http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden:
		return nil, fmt.Errorf("%w: %s", join.ErrRefused, bytes.TrimSpace(body))
	}
	return nil, fmt.Errorf("%s: %s", answer.Status, bytes.TrimSpace(body))
}

func (c Client) send(call *http.Request, token string) (*http.Response, error) {
	call.Header.Set("Authorization", "Bearer "+strings.TrimSpace(token))
	config := identity.Unidentified(c.Authorities, identity.RoleAgent)
	config.VerifyConnection = c.verify
	transport := &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}
	return (&http.Client{Transport: transport}).Do(call)
}

// verify accepts the agent of the pod's own cluster alone.
func (c Client) verify(state tls.ConnectionState) error {
	if len(state.PeerCertificates) == 0 {
		return errors.New("the agent shows no certificate")
	}
	id, err := identity.FromCertificate(state.PeerCertificates[0])
	if err == nil && id.Name != c.Cluster {
		err = fmt.Errorf("%s is not the agent of cluster %s", id, c.Cluster)
	}
	return err
}
