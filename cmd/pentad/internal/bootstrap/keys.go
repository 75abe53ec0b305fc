package bootstrap

import (
	"bytes"
	"cmp"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/xds-relay/bootstrap"
)

// maxPEM is the size of the largest certificate chain or key.
const maxPEM = 1 << 20

// checkKeyPair returns the certificate in the flags PREFIXcert and PREFIXkey, or refuses a pair that a data plane would reject. It returns
// nil if a file can't be read, because the bootstrap may be for another machine.
func checkKeyPair(prefix string, pair bootstrap.KeyPair) (*x509.Certificate, error) {
	var texts [2][]byte
	for i, name := range []string{pair.Certificate, pair.Key} {
		file, err := os.Open(name)
		if err != nil {
			return nil, nil
		}
		texts[i], err = io.ReadAll(io.LimitReader(file, maxPEM+1))
		_ = file.Close()
		switch text := texts[i]; {
		case err != nil:
			return nil, &process.UsageError{Err: err}
		case len(text) > maxPEM:
			return nil, process.Usagef("%s: must be a PEM file of at most 1 MiB", name)
		case bytes.HasPrefix(text, []byte("\xef\xbb\xbf-")) || bytes.IndexByte(text, 0) >= 0:
			return nil, process.Usagef("%s: has a byte order mark, or is UTF-16 or DER: save it as PEM in ASCII", name)
		case bytes.Contains(text, []byte("BEGIN ENCRYPTED")) || bytes.Contains(text, []byte("4,ENCRYPTED")):
			return nil, process.Usagef("%s: the key has a password: remove it with openssl pkey", name)
		}
	}
	loaded, err := tls.X509KeyPair(texts[0], texts[1])
	if err != nil {
		return nil, process.Usagef("--%scert %s and --%[1]skey %[3]s: %w: give the key of the first certificate in the file", prefix, pair.Certificate, pair.Key, err)
	}
	return loaded.Leaf, nil
}

// checkOwnKeyPair returns the PreRunE that checks a data plane's certificate.
func checkOwnKeyPair(c *bootstrap.Certificates) func(*cobra.Command, []string) error {
	return func(*cobra.Command, []string) error {
		_, err := checkKeyPair("", bootstrap.KeyPair{Certificate: c.Certificate, Key: c.Key})
		return err
	}
}

// setPublicKeyPairs checks the values of --tls-cert and --tls-key, and puts them into config.
func setPublicKeyPairs(config *bootstrap.GatewayConfig, certificates, keys []string, warnings io.Writer) error {
	if len(certificates) != len(keys) {
		return process.Usagef("got %d --tls-cert and %d --tls-key: each certificate needs its key, in the same order", len(certificates), len(keys))
	}
	served := map[string]bool{}
	for i, name := range certificates {
		pair := bootstrap.KeyPair{Certificate: name, Key: keys[i]}
		if i == 0 {
			config.TLSCert, config.TLSKey = pair.Certificate, pair.Key
		} else {
			config.MoreTLS = append(config.MoreTLS, pair)
		}
		leaf, err := checkKeyPair("tls-", pair)
		switch {
		case err != nil:
			return err
		case leaf == nil:
			fmt.Fprintf(warnings, "warning: %s or %s can't be read here, so they were not checked\n", name, pair.Key)
			continue
		case !envoyAccepts(leaf):
			return process.Usagef("--tls-cert %s: Envoy rejects its %s key: use RSA with at least 2048 bits, or ECDSA with at least 256", name, leaf.PublicKeyAlgorithm)
		case time.Now().After(leaf.NotAfter):
			fmt.Fprintf(warnings, "warning: %s expired on %s, so callers will refuse it\n", name, leaf.NotAfter.Format(time.DateOnly))
		}
		// For each name and kind of key, Envoy uses the first certificate.
		hosts, before := cmp.Or(strings.Join(leaf.DNSNames, " "), leaf.Subject.CommonName), len(served)
		for host := range strings.SplitSeq(hosts, " ") {
			served[host+" "+leaf.PublicKeyAlgorithm.String()] = true
		}
		if len(served) == before {
			return process.Usagef("--tls-cert %s: earlier certificates have all its names (%s), so no caller would get it: remove one", name, hosts)
		}
	}
	return nil
}

// envoyAccepts reports whether Envoy loads a certificate with this key. If not, it may still start, and show callers another certificate.
func envoyAccepts(leaf *x509.Certificate) bool {
	switch key := leaf.PublicKey.(type) {
	case *rsa.PublicKey:
		return key.N.BitLen() >= 2048
	case *ecdsa.PublicKey:
		return key.Params().BitSize >= 256
	}
	return false
}

// repeated is a flag of type string that keeps each value.
type repeated []string

func (r *repeated) Type() string   { return "string" }
func (r *repeated) String() string { return strings.Join(*r, ",") }

func (r *repeated) Set(value string) error {
	if value != "" {
		*r = append(*r, value)
	}
	return nil
}
