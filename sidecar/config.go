// Package sidecar is a process beside one workload. It holds the workload's certificate, and gives xDS and certificates to the data
// planes of that workload. It can also guard its writes, shed overload, and lead it to the primaries of stores. See DESIGN.md.
package sidecar

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"
	"time"

	"pentad.dev/pentad/agents/pods"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/sidecar/primary"
)

// maxRelays limits the relays, because a new stream may have to try them all.
const maxRelays = 8

// Config is the configuration file of a sidecar.
type Config struct {
	// Relays are the addresses of the relays, host:port, nearest first.
	Relays []string `json:"relays"`
	// DataDir is the sidecar's own folder. It gets the accepted resources, and the certificate of a pod.
	DataDir string `json:"dataDir"`
	Listen  Listen `json:"listen"`
	// Users are the numbers of the users that may use the socket. By default, that is only the user of the sidecar.
	Users        []uint32       `json:"users,omitempty"`
	Certificates identity.Files `json:"certificates,omitzero"`
	// Renew makes the sidecar renew the certificate in Certificates, and keep the new ones in DataDir.
	Renew bool `json:"renew,omitempty"`
	// Pod lets the sidecar get the certificate of the pod that it runs in, and renew it. It replaces Certificates.
	Pod *Pod `json:"pod,omitempty"`
	// Guard is nil if the workload has no units, or its own guard.
	Guard *Guard `json:"guard,omitempty"`
	// Shed has the settings for an Envoy that sheds overload. All of them are optional.
	Shed Shed `json:"shed,omitzero"`
	// Stores gives each of these stores a loopback address that leads to its primary.
	Stores []primary.Store `json:"stores,omitempty"`
	// Run describes the program of pentad run. It is nil for a sidecar without one.
	Run *Run `json:"run,omitempty"`
}

// Listen contains the addresses of a sidecar.
type Listen struct {
	// Socket is the absolute path of the Unix socket, for xDS, certificates and the guard. With Run, it may be empty.
	Socket string `json:"socket"`
	// Jobs is the absolute path of a Unix socket on which jobs request their shards over HTTP. It may be empty.
	Jobs string `json:"jobs"`
	// XDS is a loopback address for clients that can't use the socket. It may be empty.
	XDS string `json:"xds"`
	// Admin is host:port of the admin page. It may be empty.
	Admin string `json:"admin"`
}

// Pod says how the pod gets its certificate from the agent of its Kubernetes cluster. Only Cluster is required.
type Pod struct {
	// Cluster is the name of the cluster.
	Cluster string `json:"cluster"`
	// Agent is host:port of its agent.
	Agent string `json:"agent"`
	// Token is the file with the ServiceAccount's token, and CA that with the estate's authorities.
	Token string `json:"token"`
	CA    string `json:"ca"`
	// Name is a name that the Cluster gives to the ServiceAccount. If it is empty, the pod gets its own.
	Name string `json:"name"`
}

// Validate returns an error for each wrong field.
func (c *Config) Validate() error {
	errs := []error{
		process.Required("dataDir", c.DataDir), c.Guard.validate(c.Listen, c.Run != nil), c.Shed.validate(), c.Run.validate(c.Guard),
	}
	if c.Run == nil || c.Listen.Socket != "" {
		errs = append(errs, process.SocketPath("listen.socket", c.Listen.Socket))
	}
	errs = append(errs, primary.Validate(c.Stores))
	if len(c.Relays) == 0 || len(c.Relays) > maxRelays {
		errs = append(errs, fmt.Errorf("relays: has %d relays: must name 1 to %d, nearest first", len(c.Relays), maxRelays))
	}
	for i, address := range c.Relays {
		errs = append(errs, process.Address(fmt.Sprintf("relays[%d]", i), address))
		if slices.Contains(c.Relays[:i], address) {
			errs = append(errs, fmt.Errorf("relays[%d]: %q is there twice", i, address))
		}
	}
	if at, err := netip.ParseAddrPort(c.Listen.XDS); c.Listen.XDS != "" && (err != nil || !at.Addr().IsLoopback()) {
		errs = append(errs, fmt.Errorf("listen.xds: %q must be a loopback address with a port, as in 127.0.0.1:15010: it has no TLS", c.Listen.XDS))
	}
	if c.Listen.Admin != "" {
		errs = append(errs, process.Address("listen.admin", c.Listen.Admin))
	}
	switch {
	case c.Pod == nil:
		errs = append(errs, c.Certificates.Validate("certificates"))
	case c.Renew:
		errs = append(errs, errors.New("renew: must not be set together with pod, which renews the certificate already"))
	case c.Certificates != identity.Files{}:
		errs = append(errs, errors.New("certificates: must not be set together with pod: the certificate comes either from your files or from the agent"))
	default:
		errs = append(errs, process.Required("pod.cluster", c.Pod.Cluster))
		if c.Pod.Agent != "" {
			errs = append(errs, process.Address("pod.agent", c.Pod.Agent))
		}
	}
	return errors.Join(errs...)
}

// Enrol gets the pod's certificate if there is none yet, and sets Certificates to its files. It returns when the agent has answered, or
// ctx ends. With Renew, it moves the certificate to the data directory. Call it before New.
func (c *Config) Enrol(ctx context.Context, log *slog.Logger) (err error) {
	if c.Renew {
		c.Certificates, err = join.Adopt(c.Certificates, c.DataDir)
	}
	if c.Pod == nil {
		return err
	}
	folder := c.folder()
	c.Certificates = folder.Files()
	if _, err := identity.Load(c.Certificates); err == nil {
		return nil // Run renews it, even if it has ended
	}
	err = folder.Keep(ctx, true, reportTo(log))
	if errors.Is(err, join.ErrRefused) {
		return &process.UsageError{Err: fmt.Errorf("pod: %w", err)}
	}
	return err
}

// addresses returns the addresses that the sidecar listens at, by the names of their listeners.
func (c *Config) addresses() map[string]string {
	all := map[string]string{"socket": c.Listen.Socket, "xds": c.Listen.XDS, "admin": c.Listen.Admin, "jobs": c.Listen.Jobs}
	if c.Run != nil {
		all["run"] = c.Run.Listen
	}
	for _, store := range c.Stores {
		all[listenerOf(store)] = store.Listen
	}

	maps.DeleteFunc(all, func(_, address string) bool { return address == "" })
	return all
}

// folder returns the folder with the pod's certificate.
func (c *Config) folder() pods.Folder {
	or := func(value, otherwise string) string {
		if value == "" {
			return otherwise
		}
		return value
	}
	return pods.Folder{
		Path: filepath.Join(c.DataDir, "identity"), Cluster: c.Pod.Cluster, Name: c.Pod.Name,
		Agent: or(c.Pod.Agent, pods.DefaultAgent), Token: or(c.Pod.Token, pods.DefaultToken), CA: or(c.Pod.CA, pods.DefaultCA),
	}
}

// reportTo logs each attempt to get a certificate.
func reportTo(log *slog.Logger) func(err error, next time.Duration) {
	return func(err error, next time.Duration) {
		if err != nil {
			log.Warn("the agent gave this pod no certificate, trying again", "in", next, "error", err)
			return
		}
		log.Info("got a certificate from the agent", "renewal", next.Round(time.Minute))
	}
}
