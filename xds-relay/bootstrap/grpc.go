package bootstrap

import (
	"encoding/json"
	"fmt"
	"path"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

const (
	// The name of the Listener that a gRPC server requests has these parts, with its service between them if it checks its callers. Relays
	// render the Listener from this name.
	serverPrefix, serverAddress = "grpc/server", "?xds.resource.listening_address=%s"
	// provider is the name by which the security settings in resources refer to the files in Config.Certificates.
	provider = "default"
	// refreshInterval is how often gRPC checks whether the files have changed. Its own default is 10 minutes.
	refreshInterval = "60s"
)

// GRPC returns the bootstrap JSON of a gRPC client or server, the same bytes for the same Config.
func GRPC(c Config) ([]byte, error) {
	errs := c.mistakes()
	if c.Access != "" && c.Certificates == nil {
		errs = append(errs, field.Required(field.NewPath("certificates"), "with access: gRPC reads the server's certificate from files, also beside a sidecar"))
	}
	if err := errs.ToAggregate(); err != nil {
		return nil, fmt.Errorf("bootstrap: %w", err)
	}
	uri, _ := c.server()
	file := grpcFile{
		XDSServers: []grpcServer{{
			ServerURI:      uri,
			ChannelCreds:   []grpcPlugin{{Type: "insecure"}},
			ServerFeatures: []string{"xds_v3", "ignore_resource_deletion"},
		}},
		Node: grpcNode{ID: c.Node, Cluster: c.Workload, Locality: grpcLocality{Region: c.Region, Zone: c.Center}},

		ServerListenerResourceNameTemplate: path.Join(serverPrefix, c.Access) + serverAddress,
	}
	if t := c.Certificates; t != nil {
		files := &grpcFiles{Certificate: t.Certificate, Key: t.Key, CA: t.CA, RefreshInterval: refreshInterval}
		if c.Sidecar == "" {
			file.XDSServers[0].ChannelCreds = []grpcPlugin{{Type: "tls", Config: files}}
		} else {
			file.Node.Metadata = tree{"pentad.dev": tree{"certificates": t.files()}}
		}
		file.CertificateProviders = map[string]grpcProvider{provider: {PluginName: "file_watcher", Config: files}}
	}
	second := file.XDSServers[0]
	if second.ServerURI, _ = c.fallback(); second.ServerURI != "" {
		file.XDSServers = append(file.XDSServers, second)
	}
	b, err := json.MarshalIndent(file, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("bootstrap: %w", err)
	}
	return append(b, '\n'), nil
}

// The file, as gRFC A27, A36, A65 and A71 define it.
type grpcFile struct {
	XDSServers           []grpcServer            `json:"xds_servers"`
	Node                 grpcNode                `json:"node"`
	CertificateProviders map[string]grpcProvider `json:"certificate_providers,omitempty"`

	ServerListenerResourceNameTemplate string `json:"server_listener_resource_name_template"`
}

type grpcServer struct {
	ServerURI      string       `json:"server_uri"`
	ChannelCreds   []grpcPlugin `json:"channel_creds"`
	ServerFeatures []string     `json:"server_features"`
}

type grpcPlugin struct {
	Type   string     `json:"type"`
	Config *grpcFiles `json:"config,omitempty"`
}

type grpcProvider struct {
	PluginName string     `json:"plugin_name"`
	Config     *grpcFiles `json:"config"`
}

type grpcFiles struct {
	Certificate     string `json:"certificate_file"`
	Key             string `json:"private_key_file"`
	CA              string `json:"ca_certificate_file"`
	RefreshInterval string `json:"refresh_interval"`
}

type grpcNode struct {
	ID       string       `json:"id"`
	Cluster  string       `json:"cluster,omitempty"`
	Locality grpcLocality `json:"locality"`
	Metadata tree         `json:"metadata,omitempty"`
}

type grpcLocality struct {
	Region string `json:"region"`
	Zone   string `json:"zone"`
}
