package patroni

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"
)

const (
	// requestWithin limits one request to Patroni, or one query with its connection.
	requestWithin = 5 * time.Second
	// maxAnswer limits an answer of Patroni, in bytes.
	maxAnswer = 1 << 20
)

// api is a client of Patroni's REST API.
type api struct {
	cfg    API
	scheme string
	client *http.Client
}

func newAPI(cfg API) (*api, error) {
	config, err := cfg.TLS()
	if err != nil {
		return nil, fmt.Errorf("api.%w", err)
	}
	a := &api{cfg: cfg, scheme: "http", client: &http.Client{
		Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}, Timeout: requestWithin,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	if config != nil {
		a.scheme = "https"
	}
	return a, nil
}

// cluster is a Patroni cluster, from GET /cluster and GET /config.
type cluster struct {
	Nodes  []node `json:"members"`
	Paused bool   `json:"pause"`
	// settings is the dynamic configuration.
	settings settings
}

type node struct {
	Name  string `json:"name"`
	Role  string `json:"role"`
	State string `json:"state"`
	API   string `json:"api_url"`
	Host  string `json:"host"`
	Port  uint16 `json:"port"`
	// PendingRestart says that a setting has changed, and takes effect at the next start.
	PendingRestart bool `json:"pending_restart"`
}

type settings struct {
	Standby    standby `json:"standby_cluster"`
	PostgreSQL struct {
		// Rewind may be a boolean or a word, such as "on".
		Rewind any `json:"use_pg_rewind"`
	} `json:"postgresql"`
}

// standby is the block standby_cluster. If it is empty, Patroni promotes the cluster's leader.
type standby struct {
	Host           string      `json:"host"`
	Port           json.Number `json:"port"`
	RestoreCommand string      `json:"restore_command"`
}

// nowhere makes a standby cluster without a source: no socket can be in this folder. The host must not be empty, because Patroni would then
// take the server at libpq's default socket as the source of a rewind.
var nowhere = standby{Host: "/dev/null", Port: "1"}

// sealed is nowhere for a former primary. Its restore_command replaces that of the nodes' own files. A server that finds its successor's
// timeline in a shared archive may not start, and then nothing can count its last commits.
var sealed = standby{Host: nowhere.Host, Port: nowhere.Port, RestoreCommand: "false fenced-by-pentad"}

// standbyOf makes a standby cluster that copies from host:port.
func standbyOf(address string) standby {
	host, port, _ := net.SplitHostPort(address)
	return standby{Host: host, Port: json.Number(port)}
}

func (n node) address() string { return net.JoinHostPort(n.Host, strconv.Itoa(int(n.Port))) }

func (n node) leads() bool { return n.Role == "leader" || n.Role == "standby_leader" }

// down reports whether Patroni says that the node's database doesn't run.
func (n node) down() bool {
	return slices.Contains([]string{"stopped", "start failed", "crashed", "creating replica"}, n.State)
}

func (c cluster) isStandby() bool { return c.settings.Standby != standby{} }

func (c cluster) leader() (node, error) {
	if i := slices.IndexFunc(c.Nodes, node.leads); i >= 0 {
		return c.Nodes[i], nil
	}
	return node{}, errors.New("the Patroni cluster has no leader")
}

// leaderAPI returns host:port of the leader's REST API.
func (c cluster) leaderAPI() (string, error) {
	leader, err := c.leader()
	if err != nil {
		return "", err
	}
	parsed, err := url.Parse(leader.API)
	if err != nil || parsed.Host == "" {
		return "", fmt.Errorf("the node %q has the api_url %q: set restapi.connect_address", leader.Name, leader.API)
	}
	return parsed.Host, nil
}

// decodeCluster reads the answers to GET /cluster and GET /config.
func decodeCluster(nodes, config []byte) (c cluster, _ error) {
	if err := errors.Join(json.Unmarshal(nodes, &c), json.Unmarshal(config, &c.settings)); err != nil {
		return cluster{}, fmt.Errorf("the answer is not from Patroni: %w: check patroni.api.addresses", err)
	}
	if n := len(c.Nodes); n == 0 || n > maxNodes {
		return cluster{}, fmt.Errorf("the Patroni cluster has %d nodes, but must have 1 to %d", n, maxNodes)
	}
	return c, nil
}

// read returns the cluster. It asks for the nodes first, because only that request makes Patroni read its DCS again.
func (a *api) read(ctx context.Context) (cluster, error) {
	var errs []error
	for _, address := range a.cfg.Addresses {
		nodes, err := a.send(ctx, http.MethodGet, address, "/cluster", nil)
		var config []byte
		if err == nil {
			config, err = a.send(ctx, http.MethodGet, address, "/config", nil)
		}
		if err == nil {
			return decodeCluster(nodes, config)
		}
		errs = append(errs, err)
	}
	return cluster{}, errors.Join(errs...)
}

// setStandby changes the block standby_cluster. The zero value removes it.
func (a *api) setStandby(ctx context.Context, c cluster, s standby) error {
	var block map[string]any
	if s != (standby{}) {
		block = map[string]any{"host": s.Host, "port": s.Port}
	}
	// null removes a field, but only from a block that exists. In a new block, Patroni stores it, and then fails to start the server.
	if block != nil && c.isStandby() {
		// An archive would move the position after a fence. The other members don't have the slot, and a delay would hold up CatchUp.
		block["restore_command"], block["primary_slot_name"], block["recovery_min_apply_delay"] = nil, nil, nil
	}
	if s.RestoreCommand != "" {
		block["restore_command"] = s.RestoreCommand
	}
	return a.patch(ctx, c, map[string]any{"standby_cluster": block})
}

// patch changes the dynamic configuration. It tries the leader first: the node that gets the request acts at once, and the others only in
// their next cycle.
func (a *api) patch(ctx context.Context, c cluster, change map[string]any) error {
	body, err := json.Marshal(change)
	if err != nil {
		return err
	}
	addresses := a.cfg.Addresses
	if leader, err := c.leaderAPI(); err == nil && !slices.Equal(addresses, []string{leader}) {
		addresses = append([]string{leader}, addresses...)
	}
	var errs []error
	for _, address := range addresses {
		if _, err = a.send(ctx, http.MethodPatch, address, "/config", body); err == nil {
			return nil
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// restartLeader restarts the leader's database. Patroni goes on with it if the request times out.
func (a *api) restartLeader(ctx context.Context, c cluster) error {
	address, err := c.leaderAPI()
	if err == nil {
		_, err = a.send(ctx, http.MethodPost, address, "/restart", nil)
	}
	return err
}

// errRefused means that Patroni doesn't accept the driver's account.
var errRefused = errors.New("check patroni.api.user and patroni.api.passwordFile, and restapi.allowlist of Patroni")

func (a *api) send(ctx context.Context, method, address, path string, body []byte) ([]byte, error) {
	target := url.URL{Scheme: a.scheme, Host: address, Path: path}
	request, err := http.NewRequestWithContext(ctx, method, target.String(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	password, err := a.cfg.Password()
	if err != nil {
		return nil, fmt.Errorf("patroni.api.%w", err)
	}
	if password != "" {
		request.SetBasicAuth(a.cfg.User, password)
	}
	response, err := a.client.Do(request)
	if err != nil {
		return nil, fmt.Errorf("ask Patroni: %w", err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer+1))
	what := fmt.Sprintf("%s %s at Patroni %s", method, path, address)
	switch status := response.StatusCode; {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", what, err)
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return nil, fmt.Errorf("%s: status %d: %w", what, status, errRefused)
	case status != http.StatusOK:
		return nil, fmt.Errorf("%s: status %d: check that Patroni has started and reaches its DCS", what, status)
	case len(answer) > maxAnswer:
		return nil, fmt.Errorf("%s: the answer has more than %d bytes", what, maxAnswer)
	}
	return answer, nil
}
