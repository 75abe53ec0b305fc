package pods

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/backoff"
)

// Where a pod finds the agent and its own files, unless it says otherwise.
const (
	DefaultAgent = "pentad-agent.pentad-system:7501"
	DefaultToken = "/var/run/secrets/pentad/token"
	DefaultCA    = "/etc/pentad/ca.crt"
)

// retryLeast and retryMost limit the pause after an attempt that failed.
const retryLeast, retryMost = time.Second, time.Minute

// Folder is a folder with the certificate of the pod that this process runs in.
type Folder struct {
	// Path is the folder. It gets tls.crt, tls.key and ca.crt.
	Path string
	// Agent is host:port of the cluster's agent, and Cluster the cluster's name.
	Agent, Cluster string
	// Token is the file with the ServiceAccount's token, and CA that with the estate's authorities.
	Token, CA string
	// Name is a name that the Cluster gives to the ServiceAccount. If it is empty, the pod gets its own.
	Name string
}

// Files returns the paths of the certificate's files.
func (f Folder) Files() identity.Files {
	in := func(name string) string { return filepath.Join(f.Path, name) }
	return identity.Files{Cert: in("tls.crt"), Key: in("tls.key"), CA: in("ca.crt")}
}

// Keep gets a certificate, and each later one when it is due, until ctx is done. It calls report after each attempt, with the time until
// the next one if it failed. With once, Keep returns after the first certificate, or if the agent refuses one.
func (f Folder) Keep(ctx context.Context, once bool, report func(err error, next time.Duration)) error {
	retry := backoff.Backoff{First: retryLeast, Longest: retryMost}
	for {
		due, err := f.Renew(ctx)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, join.ErrRefused) && once:
			return err
		}
		wait := retry.Next()
		if err == nil {
			wait = time.Until(due)
			retry.Reset()
		}
		report(err, wait)
		if err == nil && once {
			return nil
		}
		if !backoff.Sleep(ctx, wait) {
			return ctx.Err()
		}
	}
}

// Renew replaces the files, and returns when to do that again: after about two thirds of the certificate's life. Readers of the files keep
// the old pair until both are new.
func (f Folder) Renew(ctx context.Context) (due time.Time, err error) {
	token, err := os.ReadFile(f.Token)
	if err != nil {
		return due, err
	}
	trusted, err := os.ReadFile(f.CA)
	if err != nil {
		return due, err
	}
	authorities, err := identity.ParseCertificates(trusted)
	if err != nil {
		return due, fmt.Errorf("%s: %w", f.CA, err)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return due, err
	}
	request, err := join.RequestFor(key)
	if err != nil {
		return due, err
	}
	answer, err := Client{Agent: f.Agent, Cluster: f.Cluster, Authorities: authorities}.Certificate(ctx, string(token), f.Name, request)
	if err != nil {
		return due, err
	}
	private, err := identity.EncodeKey(key)
	if err != nil {
		return due, err
	}
	chain, _, err := identity.ParsePair([]byte(answer.Certificate), private)
	if err != nil {
		return due, fmt.Errorf("the agent's answer: %w", err)
	}
	if err := os.MkdirAll(f.Path, 0o700); err != nil {
		return due, err
	}
	files := f.Files()
	for _, file := range []struct {
		path string
		data []byte
		mode os.FileMode
	}{{files.CA, []byte(answer.Authorities), 0o644}, {files.Key, private, 0o600}, {files.Cert, []byte(answer.Certificate), 0o644}} {
		if err := process.ReplaceFile(file.path, file.data, file.mode); err != nil {
			return due, err
		}
	}
	return join.DueAt(chain[0], mathrand.Float64()), nil
}
