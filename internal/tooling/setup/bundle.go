package setup

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/unitization/keeper"
)

const (
	// bundleFormat changes if a later build can't install earlier bundles.
	bundleFormat = 1
	manifestName = "machine.json"
	// MaxBundle is the size of the largest bundle, in bytes.
	MaxBundle = 16 << 20
)

// The directories of the processes' configurations.
const (
	ServerDir  = "/etc/pentad/server"
	AgentDir   = "/etc/pentad/agent"
	RelayDir   = "/etc/pentad/relay"
	GatewayDir = "/etc/pentad/gateway"
)

// KeeperDir returns the directory with the configuration of a database's keeper.
func KeeperDir(database string) string { return "/etc/pentad-keeper/" + database }

// RunDir returns the directory with the configuration of an application's pentad run.
func RunDir(application string) string { return "/etc/pentad-run/" + application }

// RunDataDir returns the data directory of an application's pentad run.
func RunDataDir(application string) string { return "/var/lib/pentad-run/" + application }

// bundledFile matches the paths that a bundle may have.
var bundledFile = regexp.MustCompile(`^/etc/pentad(-keeper|-run)?/[a-z][a-z0-9-]*/[a-z][a-z0-9.-]*$`)

// Bundle is everything that one machine needs. It has no other machine's secrets.
type Bundle struct {
	Machine
	// Files has the content of each file, by its absolute path.
	Files map[string][]byte
	// certificates lists those that a Directory adds to Files.
	certificates []certificate
}

// Machine says what runs on one machine.
type Machine struct {
	Format int    `json:"format"`
	Name   string `json:"name"`
	Region string `json:"region"`
	// Address is the machine's own IP address.
	Address string `json:"address"`
	// Estate identifies the CAs that have signed its certificates. Expires is when the first of these ends.
	Estate  string    `json:"estate"`
	Expires time.Time `json:"expires"`

	Services  []Service  `json:"services,omitempty"`
	Members   []Member   `json:"members,omitempty"`
	Instances []Instance `json:"instances,omitempty"`
	// Peers are the addresses at other machines that this one must reach.
	Peers []Peer `json:"peers,omitempty"`
	// Origins are the keepers of all existing databases. A removal begins at their machines.
	Origins []Peer `json:"origins,omitempty"`
	// RoundTrip is the longest round trip that the servers expect.
	RoundTrip time.Duration `json:"roundTrip"`
}

// Service is a server, an agent, a relay or a gateway.
type Service struct {
	// Kind is the end of its unit's name, as in pentad-server.
	Kind string `json:"kind"`
	// Dir has its files. Listens has its addresses, beginning with the admin endpoint.
	Dir     string   `json:"dir"`
	Listens []string `json:"listens"`
	// Reads lists the user's own files that it needs.
	Reads []string `json:"reads,omitempty"`
}

// Member is one server of a database.
type Member struct {
	Database string `json:"database"`
	Type     string `json:"type"`
	Port     int    `json:"port"`
	Version  int    `json:"version,omitempty"`
	// Number is the member's place in the setup file. The existing database has 0.
	Number int `json:"number"`
	// Addresses are the IP addresses of all members, and Clients those of the applications' machines.
	Addresses []string `json:"addresses"`
	Clients   []string `json:"clients,omitempty"`
	// Keeper lacks the driver's block, because only the machine knows the database's paths.
	Keeper keeper.Config `json:"keeper"`
}

// Instance is one application on the machine.
type Instance struct {
	Application string `json:"application"`
	Unit        string `json:"unit"`
	Database    string `json:"database"`
	// Keepers has the address of each member's keeper, by its center.
	Keepers map[string]string `json:"keepers"`
	// Listens has the addresses of its pentad run, beginning with the one that leads to the database.
	Listens []string `json:"listens"`
	// Origin is the address at which the database ran before the setup.
	Origin string `json:"origin"`
}

// Peer is a port at another machine.
type Peer struct {
	Machine string `json:"machine"`
	Address string `json:"address"`
	// Database names the database that has a member at this address, if there is one.
	Database string `json:"database,omitempty"`
}

// certificate describes one that a bundle needs.
type certificate struct {
	request ca.Request
	dir     string
}

// Encode returns the bundle as a tar archive. Equal bundles give equal bytes.
func (b *Bundle) Encode() ([]byte, error) {
	manifest, err := json.MarshalIndent(b.Machine, "", "  ")
	if err != nil {
		return nil, err
	}

	var out bytes.Buffer
	archive := tar.NewWriter(&out)
	add := func(name string, content []byte) {
		header := &tar.Header{Name: name, Mode: 0o600, Size: int64(len(content)), ModTime: time.Unix(0, 0)}
		if err == nil {
			err = archive.WriteHeader(header)
		}
		if err == nil {
			_, err = archive.Write(content)
		}
	}

	for _, name := range sorted(b.Files) {
		add(strings.TrimPrefix(name, "/"), b.Files[name])
	}
	add(manifestName, manifest) // it comes last, so an archive that was cut short has none
	err = errors.Join(err, archive.Close())
	return out.Bytes(), err
}

// DecodeBundle is the reverse of Encode.
func DecodeBundle(data []byte) (*Bundle, error) {
	if len(data) > MaxBundle {
		return nil, fmt.Errorf("it has more than %d MiB", MaxBundle>>20)
	}

	b := &Bundle{Files: map[string][]byte{}}
	for archive := tar.NewReader(bytes.NewReader(data)); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil, errors.New("it has no " + manifestName)
		}
		if err != nil {
			return nil, err
		}

		name := "/" + header.Name
		if header.Typeflag != tar.TypeReg || header.Size > int64(len(data)) || header.Name != manifestName && !bundledFile.MatchString(name) {
			return nil, fmt.Errorf("it has the entry %.100q", header.Name)
		}
		content, err := io.ReadAll(archive)
		if err != nil {
			return nil, err
		}

		if header.Name == manifestName {
			return b, b.decodeManifest(content)
		}
		b.Files[name] = content
	}
}

func (b *Bundle) decodeManifest(content []byte) error {
	if err := json.Unmarshal(content, &b.Machine); err != nil {
		return fmt.Errorf("%s: %w", manifestName, err)
	}
	if b.Format != bundleFormat {
		return fmt.Errorf("it has format %d, and this program knows %d: use the version of Pentad that wrote it", b.Format, bundleFormat)
	}

	valid := nameForm.MatchString(b.Name)
	for _, s := range b.Services {
		known := slices.Contains([]string{ServerDir, AgentDir, RelayDir, GatewayDir}, s.Dir)
		valid = valid && known && s.Kind == path.Base(s.Dir) && len(s.Listens) > 0
	}
	for _, m := range b.Members {
		valid = valid && nameForm.MatchString(m.Database) && (m.Type == Postgres || m.Type == MariaDB)
	}
	for _, i := range b.Instances {
		valid = valid && nameForm.MatchString(i.Application) && unitForm.MatchString(i.Unit) && len(i.Listens) > 0
	}
	if !valid {
		return errors.New(manifestName + " has a wrong name")
	}
	return nil
}

// FilesIn returns the bundle's files in a directory, by their paths.
func (b *Bundle) FilesIn(dir string) map[string][]byte {
	files := map[string][]byte{}
	for name, content := range b.Files {
		if path.Dir(name) == dir {
			files[name] = content
		}
	}
	return files
}
