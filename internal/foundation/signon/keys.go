package signon

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/backoff"
)

const (
	// fetchEvery is how often keys are fetched. Tokens with unknown keys shorten it, down to fetchPause.
	fetchEvery, fetchPause = time.Minute, time.Second
	// fetchWait is how long a caller waits for a fetch. It is shorter than a client waits for one server.
	fetchWait = 3 * time.Second
	maxKeys   = 100
)

// ErrKeysUnknown means that a token may be valid, but this server can't tell.
var ErrKeysUnknown = errors.New("no known key has signed it, and this server can't update the issuer's keys (see pentad doctor)")

var algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512,
}

// Keys has the public keys of an issuer, and keeps a copy on disk. It is safe for concurrent use.
type Keys struct {
	provider *Provider
	file     string
	log      *slog.Logger
	wake     chan struct{}

	mu sync.Mutex
	// keys is by ID and thumbprint. It is replaced, never changed.
	keys map[string]*key
	next *fetch
	// updated is the time of the last successful fetch. The file's modification time keeps it over a restart.
	updated time.Time
}

type key struct {
	jose.JSONWebKey
	published context.Context
	withdraw  context.CancelFunc
}

// fetch is one attempt to get the keys. err is valid once done is closed.
type fetch struct {
	done chan struct{}
	err  error
}

// OpenKeys reads the copy in a directory. A damaged copy is only logged, because the server must start for users with certificates.
func OpenKeys(p *Provider, directory string, log *slog.Logger) *Keys {
	k := &Keys{
		provider: p, file: filepath.Join(directory, fmt.Sprintf("%x.json", sha256.Sum256([]byte(p.issuer)))),
		log: log.With("issuer", p.issuer), wake: make(chan struct{}, 1), next: &fetch{done: make(chan struct{})},
	}
	k.updated = time.Now()
	if info, err := os.Stat(k.file); err == nil {
		k.updated = info.ModTime()
	}
	data, err := os.ReadFile(k.file)
	if err == nil {
		err = k.use(data)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		k.log.Warn("cannot read the issuer's saved keys: its tokens are refused until it answers", "file", k.file, "error", err)
	}
	return k
}

// Issuer returns the issuer's URL.
func (k *Keys) Issuer() string { return k.provider.issuer }

// Len returns the number of keys in use.
func (k *Keys) Len() int { return len(k.current()) }

// Age returns the time since the keys were last fetched and saved, or since OpenKeys if they never were.
func (k *Keys) Age() time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	return time.Since(k.updated)
}

func (k *Keys) current() map[string]*key {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.keys
}

// Run follows the issuer's keys until ctx ends.
func (k *Keys) Run(ctx context.Context) {
	for failing := false; ctx.Err() == nil; {
		k.mu.Lock()
		f := k.next
		k.next = &fetch{done: make(chan struct{})}
		k.mu.Unlock()
		f.err = k.fetch(ctx)
		close(f.done)
		if f.err != nil && !failing && ctx.Err() == nil {
			k.log.Warn("cannot update the issuer's keys: the known ones stay in use", "keys", k.Len(), "error", f.err)
		} else if f.err == nil && failing {
			k.log.Info("the issuer's keys are current again", "keys", k.Len())
		}
		failing = f.err != nil
		backoff.Sleep(ctx, fetchPause)
		select {
		case <-ctx.Done():
		case <-k.wake:
		case <-time.After(fetchEvery - fetchPause):
		}
	}
}

// Refresh makes Run fetch and save the keys, and returns the result of a fetch that began after the call.
func (k *Keys) Refresh(ctx context.Context) error {
	k.mu.Lock()
	f := k.next
	k.mu.Unlock()
	select {
	case k.wake <- struct{}{}:
	default:
	}
	select {
	case <-f.done:
		return f.err
	case <-ctx.Done():
		return errors.New("the provider has not answered in time")
	}
}

func (k *Keys) fetch(ctx context.Context) error {
	d, err := k.provider.discover(ctx)
	if err != nil {
		return err
	}
	data, err := k.provider.get(ctx, d.Keys)
	if err != nil {
		return err
	}
	if err := k.use(data); err != nil {
		return fmt.Errorf("%s: %w", d.Keys, err)
	}
	if err := k.save(data); err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.updated = time.Now()
	return nil
}

func (k *Keys) save(data []byte) (err error) {
	if saved, _ := os.ReadFile(k.file); bytes.Equal(saved, data) {
		_ = os.Chtimes(k.file, time.Time{}, time.Now()) // at worst, the keys seem older after a restart
		return nil
	}
	if err = os.MkdirAll(filepath.Dir(k.file), 0o700); err == nil {
		err = process.ReplaceFile(k.file, data, 0o600)
	}
	if err != nil {
		_ = os.Remove(k.file) // otherwise a restart would bring withdrawn keys back
		return fmt.Errorf("save the keys: %w", err)
	}
	return nil
}

// use replaces the keys by a JWK Set. It skips keys that it doesn't understand (RFC 7517, section 5).
func (k *Keys) use(data []byte) error {
	var set struct{ Keys []json.RawMessage }
	if json.Unmarshal(data, &set) != nil || set.Keys == nil || len(set.Keys) > maxKeys {
		return fmt.Errorf("must be a JSON Web Key Set with at most %d keys", maxKeys)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	keys := map[string]*key{}
	for _, raw := range set.Keys {
		one := &key{}
		if one.UnmarshalJSON(raw) != nil || !one.Valid() || !one.IsPublic() || one.Use == "enc" { // Thumbprint panics at an invalid key
			continue
		}
		if _, unsupported := one.Key.(ed25519.PublicKey); unsupported {
			continue
		}
		thumbprint, err := one.Thumbprint(crypto.SHA256)
		if err != nil {
			continue
		}
		name := one.KeyID + string(thumbprint)
		if keys[name] = k.keys[name]; keys[name] == nil {
			one.published, one.withdraw = context.WithCancel(context.Background())
			keys[name] = one
		}
	}
	for name, old := range k.keys {
		if keys[name] == nil {
			k.log.Info("the issuer has withdrawn a key: its tokens are refused", "key", old.KeyID)
			old.withdraw()
		}
	}
	k.keys = keys
	return nil
}

// Verify checks only the signature of a token. The context published ends when the issuer withdraws the key that made it.
func (k *Keys) Verify(ctx context.Context, token string) (payload []byte, published context.Context, _ error) {
	signed, err := jose.ParseSignedCompact(token, algorithms)
	if err != nil {
		return nil, nil, errors.New("it is not signed with RSA or ECDSA")
	}
	if payload, by := k.verify(signed); by != nil {
		return payload, by.published, nil
	}
	ctx, cancel := context.WithTimeout(ctx, fetchWait)
	defer cancel()
	err = k.Refresh(ctx)
	if payload, by := k.verify(signed); by != nil {
		return payload, by.published, nil
	}
	if err != nil { // the details are not for callers who aren't authenticated
		return nil, nil, ErrKeysUnknown
	}
	return nil, nil, errors.New("none of the issuer's current keys has signed it")
}

func (k *Keys) verify(signed *jose.JSONWebSignature) ([]byte, *key) {
	id := signed.Signatures[0].Header.KeyID
	for _, one := range k.current() {
		if id != "" && id != one.KeyID {
			continue
		}
		if payload, err := signed.Verify(one.Key); err == nil {
			return payload, one
		}
	}
	return nil, nil
}
