package pack

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/process"
)

// secret is a Secret for the file of --secrets-to. No message may contain its values.
type secret struct {
	*unstructured.Unstructured // without data and stringData
	values                     map[string][]byte
}

func isSecret(object *unstructured.Unstructured) bool {
	return strings.EqualFold(kindOf(object), "Secret")
}

// newSecret copies a Secret, and decodes its values.
func newSecret(object *unstructured.Unstructured) (secret, error) {
	s := secret{object.DeepCopy(), map[string][]byte{}}
	s.SetKind("Secret")
	strip(s.Unstructured)

	for _, field := range []string{"data", "stringData"} { // as in Kubernetes, the second one wins
		fields, ok := s.Object[field].(map[string]any)
		if !ok && s.Object[field] != nil {
			return secret{}, fmt.Errorf("%s must have keys with values", field)
		}

		for _, key := range slices.Sorted(maps.Keys(fields)) {
			text, ok := fields[key].(string)
			if !ok && fields[key] != nil {
				return secret{}, fmt.Errorf("%s[%s] must be text: put the value in quotes", field, key)
			}

			var err error
			if s.values[key] = []byte(text); field == "data" {
				s.values[key], err = base64.StdEncoding.DecodeString(text)
			}
			if err != nil {
				return secret{}, fmt.Errorf("data[%s] must be base64: encode it, or move it to stringData", key)
			}
		}
		delete(s.Object, field)
	}
	return s, nil
}

// secretsFile is the file of --secrets-to.
type secretsFile struct {
	path    string
	secrets []secret
	existed bool
}

// openSecrets reads the file that an earlier run has written, if there is one. stdout is where the Application goes.
func openSecrets(path string, stdout io.Writer) (*secretsFile, error) {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Lstat(path); err == nil {
			return nil, process.Usagef("--secrets-to: %s is a link to a missing file: restore that file, or remove the link", path)
		}
		return &secretsFile{path: path}, nil
	}
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	switch {
	case err != nil:
		return nil, process.Usagef("--secrets-to: %w", err)
	case !info.Mode().IsRegular(), isFile(stdout, info):
		return nil, process.Usagef("--secrets-to: %s must be a regular file, and not the standard output: name another one", path)
	case info.Size() == 0:
		return &secretsFile{path: path}, nil
	}

	// A parser's message could quote a value.
	foreign := process.Usagef("--secrets-to: %s can't be read as a file of Secrets with namespaces: name another file", path)
	documents, err := Read(nil, []string{path})
	if err != nil {
		return nil, foreign
	}

	f := &secretsFile{path: path, existed: true}
	for _, d := range documents {
		s, err := newSecret(d.Unstructured)
		if err != nil || !isSecret(d.Unstructured) || s.GetNamespace() == "" || f.index(s) >= 0 {
			return nil, foreign
		}
		f.secrets = append(f.secrets, s)
	}
	return f, nil
}

func isFile(w io.Writer, info fs.FileInfo) bool {
	file, ok := w.(*os.File)
	if !ok {
		return false
	}
	own, err := file.Stat()
	return err == nil && os.SameFile(own, info)
}

func (f *secretsFile) index(s secret) int {
	return slices.IndexFunc(f.secrets, func(other secret) bool { return manifest.ID(other.Unstructured) == manifest.ID(s.Unstructured) })
}

// merge adds the Secrets and keys that the file lacks. It never changes or removes a value, because many charts make up new passwords
// at each rendering, and a rollback may need an old key. objects are the Application's resources.
func (f *secretsFile) merge(secrets []secret, objects []*unstructured.Unstructured, warn func(format string, args ...any)) error {
	for _, s := range secrets {
		id := manifest.ID(s.Unstructured)
		for _, copied := range s.copiesIn(objects) {
			warn("%s: %s, so Pentad stores it: set the chart's values so that it reads the Secret", id, copied)
		}

		i := f.index(s)
		if i < 0 {
			if f.secrets = append(f.secrets, s); f.existed {
				warn("%s is new in %s: apply that file in each cluster", id, f.path)
			}
			continue
		}

		earlier := f.secrets[i].values
		var kept, added []string
		for _, key := range slices.Sorted(maps.Keys(s.values)) {
			switch old, had := earlier[key]; {
			case !had:
				added = append(added, key)
			case !bytes.Equal(old, s.values[key]):
				if other := trustsOnly(objects, s.values[key], old); other != "" {
					return process.Usagef("%s: %s in %s has another certificate than the input, and the caBundle of %s fits only the input's, "+
						"so calls would fail: give the chart a fixed certificate, or use its option for cert-manager", id, key, f.path, other)
				}
				kept = append(kept, key)
			}
		}

		if len(kept) > 0 {
			warn("%s: %s keeps its earlier values for %s; to take the input's value, remove the key from that file", id, f.path, plain.Few(kept, 10))
		}
		if len(added) > 0 {
			warn("%s has new keys in %s: apply that file in each cluster: %s", id, f.path, plain.Few(added, 10))
		}
		maps.Copy(s.values, earlier)
		f.secrets[i] = s
	}
	return nil
}

// credential matches the keys whose values are likely to be secret. Secrets also have host names, which any object may repeat.
var credential = regexp.MustCompile(`(?i)(pass(word|wd)?|secret|token|key)$`)

// shortestCredential keeps words such as "postgres" from counting as copies.
const shortestCredential = 10

// copiesIn says which objects repeat one of the Secret's credentials.
func (s secret) copiesIn(objects []*unstructured.Unstructured) (found []string) {
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(s.values)), func(key string) bool {
		return !credential.MatchString(key) || len(s.values[key]) < shortestCredential
	})
	if len(keys) == 0 {
		return nil
	}

	for _, object := range objects {
		text, _ := json.Marshal(object.Object) // it was decoded from JSON
		for _, key := range keys {
			if quoted, _ := json.Marshal(string(s.values[key])); bytes.Contains(text, quoted[1:len(quoted)-1]) {
				found = append(found, fmt.Sprintf("the value of %s is also in %s", key, manifest.ID(object)))
			}
		}
	}
	return found
}

// trustsOnly returns the ID of an object with a caBundle that accepts the first certificate but not the second, or "".
func trustsOnly(objects []*unstructured.Unstructured, first, second []byte) string {
	for _, object := range objects {
		for _, bundle := range caBundles(object.Object) {
			if trusts(bundle, first) && !trusts(bundle, second) {
				return manifest.ID(object)
			}
		}
	}
	return ""
}

func caBundles(value any) (found [][]byte) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			found = append(found, caBundles(item)...)
		}
	case map[string]any:
		if text, ok := value["caBundle"].(string); ok {
			bundle, _ := base64.StdEncoding.DecodeString(text) // the cluster refuses any other text
			return [][]byte{bundle}
		}
		for _, item := range value {
			found = append(found, caBundles(item)...)
		}
	}
	return found
}

// trusts reports whether a bundle has a certificate of a chain, or its issuer. Both are PEM.
func trusts(bundle, chain []byte) bool {
	return slices.ContainsFunc(certificates(chain), func(c *x509.Certificate) bool {
		return slices.ContainsFunc(certificates(bundle), func(ca *x509.Certificate) bool {
			return c.Equal(ca) || c.CheckSignatureFrom(ca) == nil
		})
	})
}

func certificates(text []byte) (all []*x509.Certificate) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, c)
		}
	}
	return all
}

// write replaces the file, whole or not at all. Only its owner can read it.
func (f *secretsFile) write() error {
	var documents [][]byte
	for _, s := range f.secrets {
		object := maps.Clone(s.Object)
		if len(s.values) > 0 {
			object["data"] = s.values // JSON has bytes as base64
		}

		text, err := cli.YAML(object)
		if err != nil {
			return fmt.Errorf("--secrets-to: %s can't be written as YAML", manifest.ID(s.Unstructured))
		}
		documents = append(documents, text)
	}

	if err := process.ReplaceFile(f.path, bytes.Join(documents, []byte("---\n")), 0o600); err != nil {
		return fmt.Errorf("--secrets-to: %w", err)
	}
	return nil
}
