package setup

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"slices"
	"time"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
)

const (
	// authorityLife is the life of the CAs. The certificates of servers and of the administrator don't renew themselves, so they last
	// almost as long.
	authorityLife = 10 * 365 * 24 * time.Hour
	// firstLife is the life of all other certificates. Their processes renew them.
	firstLife = 30 * 24 * time.Hour

	usersFile = ServerDir + "/users.crt"
)

func raftFiles() identity.Files {
	return identity.Files{Cert: ServerDir + "/raft.crt", Key: ServerDir + "/raft.key", CA: ServerDir + "/raft-ca.crt"}
}

func signerFiles() identity.Files {
	return identity.Files{Cert: ServerDir + "/signer.crt", Key: ServerDir + "/signer.key"}
}

// issuer signs certificates, and keeps them in the Directory, so that the next run makes the same bundles.
type issuer struct {
	Directory
	authorities *ca.Authorities
	renew       []string
}

// complete adds a bundle's certificates to its files.
func (s issuer) complete(b *Bundle) error {
	b.Expires = s.authorities.Identities.Expires()

	for _, c := range b.certificates {
		makers := map[identity.Files]func() (identity.Contents, error){CertificateIn(c.dir): s.maker(s.authorities.Identities, c.request)}
		if c.request.ID.Role == identity.RoleServer {
			b.Files[usersFile] = s.authorities.Users.Root()
			makers[raftFiles()] = s.maker(s.authorities.Raft, c.request)
			makers[signerFiles()] = func() (identity.Contents, error) {
				return s.authorities.Identities.Intermediate(c.request.ID.TrustDomain+" "+b.Name, longLife(s.authorities.Identities))
			}
		}

		// A certificate is kept under its names, so a corrected address or region gets a new one.
		names := sha256.Sum256(fmt.Append(nil, c.request.ID, c.request.Hosts))
		for files, create := range makers {
			name := fmt.Sprintf("%s-%s-%x-%s", path.Base(path.Dir(c.dir)), path.Base(c.dir), names[:4], path.Base(files.Cert))
			contents, expires, err := s.kept(b.Name, name, create)
			if err != nil {
				return err
			}

			b.Files[files.Cert], b.Files[files.Key] = contents.Cert, contents.Key
			if files.CA != "" {
				b.Files[files.CA] = contents.CA
			}
			if expires.Before(b.Expires) {
				b.Expires = expires
			}
		}
	}
	return nil
}

func longLife(a *ca.Authority) time.Duration { return time.Until(a.Expires()) - time.Hour }

func (s issuer) maker(a *ca.Authority, r ca.Request) func() (identity.Contents, error) {
	r.Validity = min(firstLife, longLife(a))
	if r.ID.Role == identity.RoleServer || r.ID.Role == identity.RoleOperator {
		r.Validity = longLife(a)
	}
	return func() (identity.Contents, error) { return a.Make(r) }
}

// kept returns the certificate of an earlier run while it has half of its life left, and otherwise a new one.
func (s issuer) kept(machine, name string, create func() (identity.Contents, error)) (c identity.Contents, expires time.Time, err error) {
	file := s.at("certificates", machine, name+".json")
	if data, err := os.ReadFile(file); err == nil && json.Unmarshal(data, &c) == nil && !slices.Contains(s.renew, machine) {
		if chain, err := identity.ParseCertificates(c.Cert); err == nil && time.Until(chain[0].NotAfter) > identity.Life(chain[0])/2 {
			return c, chain[0].NotAfter, nil
		}
	}

	if c, err = create(); err != nil {
		return c, expires, err
	}
	chain, err := identity.ParseCertificates(c.Cert)
	if err != nil {
		return c, expires, err
	}

	data, err := json.Marshal(c)
	if err == nil {
		_, err = replace(file, data)
	}
	return c, chain[0].NotAfter, err
}

func (s issuer) kubeconfig(l *Layout) ([]byte, error) {
	request := ca.Request{
		ID:            identity.ID{TrustDomain: l.Domain, Role: identity.RoleOperator, Name: "admin"},
		Organizations: []string{"pentad:admins"},
	}
	contents, _, err := s.kept("", "admin", s.maker(s.authorities.Users, request))
	if err != nil {
		return nil, err
	}

	config := client.Kubeconfig{User: request.ID.Name, CA: s.authorities.Identities.Root(), Cert: contents.Cert, Key: contents.Key}
	for _, machine := range l.servers() {
		config.Servers = append(config.Servers, client.KubeconfigServer{Name: machine, API: l.at(machine, l.port(serverAPI))})
	}
	return config.Encode()
}
