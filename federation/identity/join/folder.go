package join

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/identitypb"
	"pentad.dev/pentad/process"
)

// CertificateFile is the path of a joined process's certificate in its data folder, with slashes.
const CertificateFile = identityFolder + "/" + certificateFile

const identityFolder, certificateFile = "identity", "certificate.pem"

// folder is the part of a data folder that contains the certificate.
type folder string

func folderIn(dataDir string) folder { return folder(filepath.Join(dataDir, identityFolder)) }

// Files returns the paths of a joined process's certificate files, given its data folder.
func Files(dataDir string) identity.Files { return folderIn(dataDir).files() }

func (f folder) at(name string) string { return filepath.Join(string(f), name) }

// files returns the paths of the certificate files. The certificate and its key are in one file, so that a crash
// never leaves one without the other.
func (f folder) files() identity.Files {
	return identity.Files{Cert: f.at(certificateFile), Key: f.at(certificateFile), CA: f.at("authorities.pem")}
}

// pending returns the key for the next request. It is the key of an earlier request without an answer, or else a new
// one.
func (f folder) pending() (crypto.Signer, error) {
	path := f.at("pending.key")
	data, err := os.ReadFile(path)
	if err == nil {
		if key, err := identity.ParseKey(data); err == nil {
			return key, nil
		}
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	if data, err = identity.EncodeKey(key); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(string(f), 0o700); err != nil {
		return nil, err
	}
	return key, process.ReplaceFile(path, data, 0o600)
}

// Prepare creates the key for the first certificate of a process. A process with a copy of the key can repeat the request.
func Prepare(dataDir string) error {
	f := folderIn(dataDir)
	if _, err := os.Stat(f.files().Cert); err == nil {
		return nil
	}
	_, err := f.pending()
	return err
}

// store replaces the certificate with the one in a server's answer, after checking that it is for the key and the
// identity.
func (f folder) store(answer *identitypb.CertificateResponse, key crypto.Signer, want string) error {
	private, err := identity.EncodeKey(key)
	if err != nil {
		return err
	}
	chain, _, err := identity.ParsePair(answer.GetCertificate(), private)
	if err != nil {
		return fmt.Errorf("the server's answer: %w", err)
	}
	id, err := identity.FromCertificate(chain[0])
	switch {
	case err != nil:
		return fmt.Errorf("the server's answer: %w", err)
	case id.RoleName() != want:
		return fmt.Errorf("the server's answer: the certificate is for %s, not for %s", id.RoleName(), want)
	}
	authorities, err := identity.ParseCertificates(answer.GetAuthorities())
	if err != nil {
		return fmt.Errorf("the server's answer: authorities: %w", err)
	}
	return f.write(identity.Contents{
		Cert: identity.EncodeCertificates(chain...), Key: private, CA: identity.EncodeCertificates(authorities...),
	})
}

// write replaces the certificate and its CAs.
func (f folder) write(c identity.Contents) error {
	if err := os.MkdirAll(string(f), 0o700); err != nil {
		return err
	}
	if err := process.ReplaceFile(f.files().CA, c.CA, 0o644); err != nil {
		return err
	}
	if err := process.ReplaceFile(f.files().Cert, append(c.Cert, c.Key...), 0o600); err != nil {
		return err
	}
	return os.RemoveAll(f.at("pending.key")) // there may be none
}

// errOtherOwner means that a data folder belongs to another process, whose certificate must stay.
var errOtherOwner = errors.New("name another data folder")

// check returns an error if the present certificate can't be used.
func (f folder) check(want string, now time.Time) error {
	source, err := identity.Load(f.files())
	if err != nil {
		return err
	}
	if got := source.ID().RoleName(); got != want {
		return fmt.Errorf("certificate %s is for %s, not for %s: %w", f.files().Cert, got, want, errOtherOwner)
	}
	return errors.Join(source.InForce(now), source.Trusted(now))
}

// isUsed reports whether this process has already used a token.
func (f folder) isUsed(t Token) bool {
	data, err := os.ReadFile(f.at("token"))
	return err == nil && string(bytes.TrimSpace(data)) == digest(t)
}

func (f folder) markUsed(t Token) error {
	return process.ReplaceFile(f.at("token"), []byte(digest(t)+"\n"), 0o600)
}

func digest(t Token) string {
	sum := sha256.Sum256(t.Secret)
	return hex.EncodeToString(sum[:])
}

// RequestFor returns a certificate signing request that contains only the key.
func RequestFor(key crypto.Signer) ([]byte, error) {
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}), nil
}
