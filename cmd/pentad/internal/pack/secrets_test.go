package pack

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"k8s.io/client-go/util/cert"
	"pgregory.net/rapid"
)

func encoded(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

func contentOf(path string) string {
	text, _ := os.ReadFile(path)
	return string(text)
}

func TestSecretsGoToTheFileAndOnlyTheirNamesToTheApplication(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secrets.yaml")
	said := packs(t, secretYAML, "{apiVersion: v1, kind: Secret, metadata: {name: key, namespace: shop}}", "-n", "shop", "--secrets-to", file)

	want := "apiVersion: v1\ndata:\n  a: aHVudGVyMg==\nkind: Secret\n" +
		"metadata:\n  annotations:\n    copy: hunter2\n  name: key\n  namespace: shop\n"
	if got := contentOf(file); got != want || strings.Contains(said, "hunter2") {
		t.Errorf("got the messages %q and\n%swant\n%s", said, got, want)
	}
	if info, err := os.Stat(file); err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
		t.Errorf("got %v, %v, want the mode 0600", info, err)
	}
}

func TestNoLaterRunChangesOrRemovesAValue(t *testing.T) {
	directory := t.TempDir()
	rapid.Check(t, func(t *rapid.T) {
		file := filepath.Join(directory, "secrets.yaml")
		_ = os.Remove(file)
		first := map[string]string{}

		for range 3 {
			name := rapid.SampledFrom([]string{"a", "b"}).Draw(t, "name")
			key := rapid.SampledFrom([]string{"x", "z"}).Draw(t, "key")
			value := "hunter2" + rapid.String().Draw(t, "value")
			input := fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: %s}, data: {%s: %q}}", name, key, encoded(value))
			out, said, err := run(input, "--secrets-to", file)

			earlier, had := first[name+key]
			if !had {
				first[name+key] = value
			}
			warned := strings.Contains(said, "keeps its earlier values for "+key)
			if err != nil || warned != (had && earlier != value) || strings.Contains(out+said, "hunter2") || strings.Contains(out+said, "aHVudGVy") {
				t.Fatalf("got %v, and:\n%s%s", err, said, out)
			}
		}

		f, err := openSecrets(file, nil)
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]string{}
		for _, s := range f.secrets {
			for key, value := range s.values {
				got[s.GetName()+key] = string(value)
			}
		}
		if fmt.Sprint(got) != fmt.Sprint(first) {
			t.Fatalf("got %q, want %q", got, first)
		}
	})
}

func TestARefusalLeavesTheFileOfSecretsAsItWas(t *testing.T) {
	withCertificate := func() string {
		chain, _, err := cert.GenerateSelfSignedCertKey("webhook", nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprintf(`{apiVersion: v1, kind: Secret, metadata: {name: tls, namespace: shop}, data: {tls.crt: %s}}
---
{apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: a}, spec: {caBundle: %[1]s}}`, encoded(string(chain)))
	}
	oldCertificate, _, _ := strings.Cut(withCertificate(), "---")

	for want, c := range map[string]struct{ earlier, input string }{
		"can't be read as a file of Secrets": {settingsYAML, secretYAML},
		"name another file":                  {"a: *hunter2", secretYAML},
		"data[a] must be base64":             {"", strings.Replace(secretYAML, "stringData", "data", 1)},
		"stringData[a] must be text":         {"", strings.Replace(secretYAML, "a: hunter2", "a: [hunter2]", 1)},
		"metadata.name is missing":           {"", secretYAML + "\n---\n{apiVersion: v1, kind: ConfigMap}"},
		"fits only the input's":              {oldCertificate, withCertificate()},
	} {
		file := filepath.Join(t.TempDir(), "secrets.yaml")
		if err := os.WriteFile(file, []byte(c.earlier), 0o600); err != nil {
			t.Fatal(err)
		}

		out, said, err := run(c.input, "--secrets-to", file)
		got := fmt.Sprint(err)
		if out != "" || !strings.Contains(got, want) || strings.Contains(got+said, "hunter2") || contentOf(file) != c.earlier {
			t.Errorf("got %s and %d bytes, want %s", got, len(out), want)
		}
	}
}

func TestACopyOfAPasswordIsNamed(t *testing.T) {
	const input = `{apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {password: hunter2hunter2, host: db.example.com}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: app}, data: {url: "me:hunter2hunter2@db.example.com"}}`
	_, said, err := run(input, "--secrets-to", filepath.Join(t.TempDir(), "secrets.yaml"))
	if err != nil || !strings.Contains(said, "the value of password is also in ConfigMap/default/app") || strings.Contains(said, "of host") {
		t.Errorf("got %v and %s", err, said)
	}
}

func TestFlagsThatContradictEachOtherAreRefused(t *testing.T) {
	directory := t.TempDir()
	for want, args := range map[string][]string{
		"ordinary objects: choose one": {"--hooks", "--keep-hooks"},
		"drops them: choose one":       {"--secrets-to", filepath.Join(directory, "a"), "--existing-secrets"},
		`"-" is not a file`:            {"--secrets-to", "-"},
		"must be a regular file":       {"--secrets-to", directory},
	} {
		if out, _, err := run(secretYAML, args...); out != "" || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v: got %v, want %s", args, err, want)
		}
	}
}
