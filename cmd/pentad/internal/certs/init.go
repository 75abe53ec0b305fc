package certs

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
)

func newCertsInitCommand() *cobra.Command {
	var flags certsFlags
	var domain string
	var hosts []string
	cmd := &cobra.Command{
		Use:   "init --domain DOMAIN SERVER.YAML ...",
		Short: "Make the three authorities and the servers' certificates",
		Long: `Make three authorities: for identities, for Raft, and for users of the API. Also make a folder for each server, with all
files that the server's configuration names, under those names.

Name the configuration file of each server. One file is enough if all servers use the same file names and the same port for
the API, because its list "servers" contains the others. The certificates are valid for the addresses of the server in these
files, for localhost, and for each --host. If the configuration of a server has the field signing, the server also gets an
intermediate certificate of the authority for identities, to sign the certificates of agents and relays.

Nothing is overwritten. If you run the command again, it makes only the missing files, also for a server that joins later, and
lists the others. With --renew it makes new certificates for the servers, but never new authorities.`,
		Example: "  pentad certs init --domain pentad.example server.yaml",
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return process.Usagef("name the configuration file of at least one server; it lists the others (see %s --help)", cmd.CommandPath())
			}
			servers, err := serversOf(args)
			if err != nil {
				return err
			}
			for _, s := range servers {
				s.hosts = append(s.hosts, hosts...)
			}
			return initCertificates(cmd.OutOrStdout(), flags, domain, servers)
		},
	}
	flags.register(cmd)
	cmd.Flags().StringVar(&domain, "domain", "", "the trust `domain`: a DNS name such as pentad.example, which can't be changed later and doesn't need to resolve")
	cmd.Flags().StringArrayVar(&hosts, "host", nil, "another `name` or address by which kubectl reaches every server, such as a load balancer; may be repeated")
	return cmd
}

// plannedServer is a server that needs certificates.
type plannedServer struct {
	name string
	api  string // host:port
	// hosts are the names and addresses that its certificate is valid for.
	hosts []string
	// files are the paths of its certificates in its folder.
	files serverFiles
	// stated says that the server's own configuration was read. Otherwise only another server lists it.
	stated bool
}

// serverFiles are the files that the configuration of a server names.
type serverFiles struct {
	identity, raft identity.Files
	users          string
	// signing is an intermediate certificate and its key. Empty: the server signs no certificates.
	signing server.Signing
	// home is the folder for these files on the server's machine. Empty: the folder in which the server is started.
	home string
}

// filesOf returns the files of a configuration, relative to the folder that contains all of them.
func filesOf(config *server.Config) (serverFiles, error) {
	f := serverFiles{identity: config.Certificates, raft: config.RaftCertificates, users: config.APIClientCA}
	if config.Signing != nil {
		f.signing = *config.Signing
	}
	type named struct {
		field string
		path  *string
	}
	all := []named{
		{"certificates.cert", &f.identity.Cert}, {"certificates.key", &f.identity.Key}, {"certificates.ca", &f.identity.CA},
		{"raftCertificates.cert", &f.raft.Cert}, {"raftCertificates.key", &f.raft.Key}, {"raftCertificates.ca", &f.raft.CA},
		{"apiClientCA", &f.users},
	}
	if config.Signing != nil {
		all = append(all, named{"signing.cert", &f.signing.Cert}, named{"signing.key", &f.signing.Key})
	}
	absolute := system.IsAbs(f.identity.Cert)
	seen := map[string]string{}
	home := ""
	for _, file := range all {
		path := filepath.Clean(*file.path)
		if other := seen[path]; other != "" {
			return f, fmt.Errorf("%s: %q is also %s: use a separate file for each, also for each of the three authorities", file.field, *file.path, other)
		}
		if system.IsAbs(path) != absolute || strings.HasPrefix(path, "..") {
			return f, fmt.Errorf("%s: %q must be in the same folder as the other certificates, or below it: write all of them as full paths", file.field, *file.path)
		}
		seen[path] = file.field
		*file.path = path
		if home == "" {
			home = filepath.Dir(path)
		}
		for !within(path, home) {
			home = filepath.Dir(home)
		}
	}
	for _, file := range all {
		path, err := filepath.Rel(home, *file.path)
		if err != nil {
			return f, err
		}
		*file.path = path
	}
	if home != "." {
		f.home = filepath.ToSlash(home)
	}
	return f, nil
}

func within(path, folder string) bool {
	relative, err := filepath.Rel(folder, path)
	return err == nil && relative != ".." && !strings.HasPrefix(filepath.ToSlash(relative), "../")
}

// serversOf returns the servers that the configuration files belong to, and the servers that these files list.
func serversOf(paths []string) ([]*plannedServer, error) {
	var servers []*plannedServer
	find := func(name string) *plannedServer {
		for _, s := range servers {
			if s.name == name {
				return s
			}
		}
		servers = append(servers, &plannedServer{name: name})
		return servers[len(servers)-1]
	}
	configs := make([]*server.Config, len(paths))
	for i, path := range paths {
		config := &server.Config{}
		if err := process.LoadConfig(path, config); err != nil {
			return nil, err
		}
		files, err := filesOf(config)
		if err != nil {
			return nil, process.Usagef("%s: %w", path, err)
		}
		s := find(config.Name)
		if s.stated {
			return nil, process.Usagef("%s: name: %q is also the name in another file: give each server its own name", path, config.Name)
		}
		at := config.Advertise
		s.stated, s.files, s.api = true, files, cmp.Or(at.API, config.Listen.API)
		s.reachedAt(s.api, at.GRPC, at.Raft, config.Listen.API, config.Listen.GRPC, config.Listen.Raft)
		configs[i] = config
	}
	for i, config := range configs {
		_, port, _ := net.SplitHostPort(find(config.Name).api)
		for _, peer := range config.Servers {
			s := find(peer.Name)
			s.reachedAt(peer.GRPC, peer.Raft)
			if !s.stated && s.api == "" {
				host, _, _ := net.SplitHostPort(peer.GRPC)
				s.api, s.files = net.JoinHostPort(host, port), find(configs[i].Name).files
			}
		}
	}
	for _, s := range servers {
		s.reachedAt("localhost:0", "127.0.0.1:0")
	}
	return servers, nil
}

// reachedAt adds the hosts of addresses. It skips unspecified addresses such as 0.0.0.0, which are only for listening.
func (s *plannedServer) reachedAt(addresses ...string) {
	for _, address := range addresses {
		host, _, err := net.SplitHostPort(address)
		ip, _ := netip.ParseAddr(host)
		if err == nil && !ip.IsUnspecified() && host != "" && !slices.Contains(s.hosts, host) {
			s.hosts = append(s.hosts, host)
		}
	}
}

func initCertificates(out io.Writer, flags certsFlags, domain string, servers []*plannedServer) error {
	folder, err := openCertsFolder(flags.dir)
	if err != nil {
		return err
	}
	defer folder.close()
	authorities, err := ca.LoadAuthorities(folder.authorities())
	fresh := errors.Is(err, fs.ErrNotExist)
	switch {
	case fresh && domain == "":
		return process.Usagef("--domain must name the estate's trust domain, such as pentad.example")
	case err != nil && !fresh:
		return &process.UsageError{Err: err}
	case err == nil:
		domain = cmp.Or(domain, authorities.Identities.Domain())
	}
	for _, s := range servers { // check all before making any file
		if err := s.request(domain, leafLife).Validate(); err != nil {
			return process.Usagef("server %q: %w", s.name, err)
		}
	}
	known, err := folder.servers()
	if err != nil {
		return err
	}
	if authorities, err = ca.OpenAuthorities(folder.authorities(), domain, authorityLife); err != nil {
		return &process.UsageError{Err: err}
	}
	says := map[bool]string{true: "made", false: "exist already"}
	fmt.Fprintf(out, "%s: three authorities of %s, %s, valid until %s\n", folder.authorities(), domain, says[fresh], plain.Date(authorities.Identities.Expires()))
	if err := initServers(out, folder, flags, authorities, servers); err != nil {
		return err
	}
	var added []string
	for _, s := range servers {
		i := slices.IndexFunc(known.Servers, func(k client.KubeconfigServer) bool { return k.Name == s.name })
		switch {
		case i < 0:
			known.Servers = append(known.Servers, client.KubeconfigServer{Name: s.name, API: s.api})
			added = append(added, s.name)
		case s.stated:
			known.Servers[i].API = s.api
		}
	}
	if err := folder.writeServers(known); err != nil {
		return err
	}
	if made, err := taken(folder.at("operator")); err == nil && made && len(added) > 0 {
		fmt.Fprintf(out, "\nExisting kubeconfigs do not contain %s: make new ones with --renew.\n", strings.Join(added, ", "))
	}
	fmt.Fprintf(out, "\nKeep %s off the servers, and keep a copy of it. Copy the files in each server's folder to that server, into %s.\n"+
		"Then make a kubeconfig for yourself: pentad certs issue operator NAME --group pentad:admins\n",
		folder.authorities(), cmp.Or(servers[0].files.home, "the folder in which you start it"))
	return nil
}

// initServers makes the missing certificates. If an existing certificate doesn't match its server, it makes none.
func initServers(out io.Writer, folder *certsFolder, flags certsFlags, authorities *ca.Authorities, servers []*plannedServer) error {
	there := map[string]string{}
	for _, s := range servers {
		path := folder.at("server", s.name)
		exists, err := taken(path)
		if err != nil {
			return err
		}
		if !exists || flags.renew {
			continue
		}
		there[s.name] = "exists already"
		cert, err := leafOf(filepath.Join(path, s.files.identity.Cert))
		if _, lacks := os.Stat(filepath.Join(path, s.files.signing.Cert)); err == nil && s.stated && lacks != nil {
			err = fmt.Errorf("has no intermediate certificate beside it (signing.cert: %s)", s.files.signing.Cert)
		}
		if err == nil && s.stated {
			err = cert.covers(s.request(authorities.Identities.Domain(), leafLife), authorities.Identities)
		}
		switch {
		case err == nil:
			there[s.name] += ", valid until " + plain.Date(cert.leaf().NotAfter)
		case s.stated: // otherwise the names of its files are unknown
			return process.Usagef("%s: the existing certificate %w: to replace it, add --renew", path, err)
		}
	}
	for _, s := range servers {
		path := folder.at("server", s.name)
		if known := there[s.name]; known != "" {
			fmt.Fprintf(out, "%s: %s\n", path, known)
			continue
		}
		files, err := s.make(authorities, flags.valid)
		if err != nil {
			return err
		}
		if err := replaceFolder(out, path, files); err != nil {
			return err
		}
		fmt.Fprintf(out, "%s: made, valid for %s\n", path, strings.Join(s.hosts, ", "))
	}
	return nil
}

func (s *plannedServer) request(domain string, validity time.Duration) ca.Request {
	return ca.Request{
		ID:    identity.ID{TrustDomain: domain, Role: identity.RoleServer, Name: s.name},
		Hosts: s.hosts, Validity: validity,
	}
}

// make returns all files of the server.
func (s *plannedServer) make(authorities *ca.Authorities, valid lifetime) (map[string]process.File, error) {
	files := map[string]process.File{s.files.users: {Data: authorities.Users.Root(), Mode: 0o644}}
	for _, one := range []struct {
		authority *ca.Authority
		names     identity.Files
	}{{authorities.Identities, s.files.identity}, {authorities.Raft, s.files.raft}} {
		validity, err := valid.within(one.authority)
		if err != nil {
			return nil, err
		}
		contents, err := one.authority.Make(s.request(one.authority.Domain(), validity))
		if err != nil {
			return nil, err
		}
		addFiles(files, contents, one.names)
	}
	if s.files.signing.Cert == "" {
		return files, nil
	}
	validity, err := valid.within(authorities.Identities)
	if err != nil {
		return nil, err
	}
	contents, err := authorities.Identities.Intermediate(authorities.Identities.Domain()+" "+s.name, validity)
	files[s.files.signing.Cert] = process.File{Data: contents.Cert, Mode: 0o644}
	files[s.files.signing.Key] = process.File{Data: contents.Key, Mode: 0o600}
	return files, err
}

// addFiles adds a certificate, its authority and its key to files. It adds no key if the key is kept elsewhere.
func addFiles(files map[string]process.File, contents identity.Contents, names identity.Files) {
	files[names.Cert] = process.File{Data: contents.Cert, Mode: 0o644}
	files[names.CA] = process.File{Data: contents.CA, Mode: 0o644}
	if contents.Key != nil {
		files[names.Key] = process.File{Data: contents.Key, Mode: 0o600}
	}
}

// replaceFolder writes a folder, and keeps an existing one under another name.
func replaceFolder(out io.Writer, path string, files map[string]process.File) error {
	exists, err := taken(path)
	if err != nil {
		return err
	}
	aside := ""
	if exists {
		aside = path + replacedMark + time.Now().UTC().Format("20060102T150405Z")
	}
	if err := process.WriteFolder(path, aside, files); err != nil {
		return err
	}
	if exists {
		fmt.Fprintf(out, "%s: the old folder is now %s\n", path, filepath.Base(aside))
	}
	return nil
}
