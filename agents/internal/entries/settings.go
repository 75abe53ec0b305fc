package entries

import (
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/outbound"
)

// settings is the content of an agent's entriesFile. Relative paths begin in the file's directory.
type settings struct {
	// Keys has the path of a key file for each name that spec.dns.key may have.
	Keys map[string]string `json:"keys,omitempty"`
	// ExternalDNS has the URL of a webhook provider for each name that spec.externalDNS may have.
	ExternalDNS map[string]string `json:"externalDNS,omitempty"`
	// CA names a file with the CAs that probes and calls to providers trust, beside the CAs of the system.
	CA string `json:"ca,omitempty"`
	// Allow has the ranges of loopback, link-local and metadata addresses that the agent may connect to.
	Allow []string `json:"allow,omitempty"`

	dir     string
	allowed outbound.AllowList
	roots   *x509.CertPool
}

// Validate returns an error that lists every wrong field.
func (s *settings) Validate() (err error) {
	s.allowed, err = outbound.ParseAllowList(s.Allow)
	for _, name := range slices.Sorted(maps.Keys(s.ExternalDNS)) {
		text := s.ExternalDNS[name] // the message must not repeat a password
		if u, wrong := url.Parse(text); wrong != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || strings.ContainsAny(text, "@?#") {
			err = errors.Join(err, fmt.Errorf("externalDNS.%s: must be an HTTP or HTTPS address without @, ? and #, such as http://127.0.0.1:8888", name))
		}
	}
	return err
}

// loadSettings returns empty settings if the path is empty, or the file doesn't exist.
func loadSettings(path string) (*settings, error) {
	s := &settings{dir: filepath.Dir(path)}
	text, err := outbound.ReadText(path)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err == nil {
		err = process.ParseConfig(path, []byte(text), s)
	}
	if err != nil || s.CA == "" {
		return s, err
	}
	if text, err = s.read(s.CA); err != nil {
		return nil, fmt.Errorf("ca: %w", err)
	}
	if s.roots, err = x509.SystemCertPool(); err != nil {
		s.roots = x509.NewCertPool()
	}
	if !s.roots.AppendCertsFromPEM([]byte(text)) {
		return nil, fmt.Errorf("ca: %s has no certificate in PEM", s.CA)
	}
	return s, nil
}

// CheckFile reads an entriesFile and the files that it names, as the agent does.
func CheckFile(path string) error {
	s, all := loadSettings(path)
	if all != nil {
		return all
	}
	for _, name := range slices.Sorted(maps.Keys(s.Keys)) {
		_, err := s.key(name)
		all = errors.Join(all, err)
	}
	return all
}

func (s *settings) read(path string) (string, error) {
	if !system.IsAbs(path) {
		path = filepath.Join(s.dir, path)
	}
	return outbound.ReadText(path)
}

// key is a TSIG key. The name and the algorithm end with a dot, and the secret is in base64.
type key struct{ name, algorithm, secret string }

func (s *settings) key(name string) (k key, _ error) {
	text, err := s.read(s.Keys[name])
	if failure := new(fs.PathError); errors.As(err, &failure) {
		err = failure.Err // somebody may have put the secret in the place of the path
	} else if err == nil {
		k, err = parseKey(text)
	}
	if err != nil {
		return key{}, fmt.Errorf("keys.%s: %w: give the path of a file with the output of `tsig-keygen %[1]s`", name, err)
	}
	return k, nil
}

var (
	// keyToken matches a comment, or a word of named.conf in one of its two groups. A secret may contain //.
	keyToken   = regexp.MustCompile(`(?s:/\*.*?\*/)|(?://|#).*|"([^"]*)"|([{};]|[^\s{};"]+)`)
	algorithms = []string{dns.HmacSHA1, dns.HmacSHA224, dns.HmacSHA256, dns.HmacSHA384, dns.HmacSHA512}
)

// parseKey parses one key statement of BIND's configuration. An error never quotes the text.
func parseKey(text string) (key, error) {
	var w []string
	for _, m := range keyToken.FindAllStringSubmatch(text, -1) {
		if word := m[1] + m[2]; word != "" {
			w = append(w, word)
		}
	}
	if len(w) != 11 || w[0]+w[2]+w[5]+w[8]+w[9]+w[10] != "key{;;};" {
		return key{}, errors.New(`the file must have exactly one statement key "NAME" { algorithm ALGORITHM; secret "SECRET"; }; and may have comments`)
	}
	fields := map[string]string{w[3]: w[4], w[6]: w[7]}
	k := key{dns.CanonicalName(w[1]), dns.CanonicalName(fields["algorithm"]), fields["secret"]}
	if _, ok := dns.IsDomainName(k.name); !ok {
		return key{}, errors.New("the key's name must be a DNS name")
	}
	if !slices.Contains(algorithms, k.algorithm) {
		return key{}, errors.New("the algorithm must be hmac-sha1, -sha224, -sha256, -sha384 or -sha512")
	}
	if secret, err := base64.StdEncoding.DecodeString(k.secret); err != nil || len(secret) == 0 {
		return key{}, errors.New("the secret must be in base64")
	}
	return k, nil
}
