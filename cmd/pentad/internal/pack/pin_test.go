package pack

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

func TestPinAddsTheDigestOfTheIndexWithDockersCredentials(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	images := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "hunter2" {
			w.Header().Set("WWW-Authenticate", `Basic realm="images"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		images.ServeHTTP(w, r)
	}))
	defer server.Close()
	host, dir := server.Listener.Addr().String(), t.TempDir()
	t.Setenv("DOCKER_CONFIG", dir)
	login := func(password string) {
		check(os.WriteFile(filepath.Join(dir, "config.json"), fmt.Appendf(nil, `{"auths": {%q: {"username": "ci", "password": %q}}}`, host, password), 0o600))
	}
	image := host + "/orders:1.8"
	tag, err := name.NewTag(image)
	check(err)
	index, err := random.Index(16, 1, 2)
	check(err)
	check(remote.WriteIndex(tag, index, remote.WithAuth(&authn.Basic{Username: "ci", Password: "hunter2"})))
	digest, err := index.Digest()
	check(err)
	pod := func(image string) string {
		return fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: a, namespace: shop},
			spec: {initContainers: [{name: init, image: %[1]q}], containers: [{image: %[1]q}, {image: "%s/pinned@%s"}]}}`, image, host, digest)
	}
	refused := func(image, want string) {
		t.Helper()
		out, _, err := run(pod(image), "--pin")
		if got := fmt.Sprint(err); out != "" || !strings.HasPrefix(got, "Pod/shop/a: container init") || !strings.Contains(got, want) || strings.Contains(got, "hunter") {
			t.Errorf("got %s and %q, want %s", got, out, want)
		}
	}

	login("hunter2")
	packs(t, pod(image), pod(image+"@"+digest.String()), "--pin")
	refused(host+"/orders:1.9", "MANIFEST_UNKNOWN")
	login("hunter1")
	refused(image, "401")
}
