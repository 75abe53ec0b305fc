package image

import (
	"bytes"
	"debug/elf"
	"encoding/base64"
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
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/validate"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// archived returns the files of an archive, and the only entry of its index.
func archived(t *testing.T, cfg Config) (map[string][]byte, descriptor) {
	t.Helper()
	var packed bytes.Buffer
	must(t, Write(&packed, cfg))
	files, _ := unpack(t, &packed)
	index := read[struct{ Manifests []descriptor }](t, files, "index.json").Manifests
	if len(index) != 1 {
		t.Fatalf("the index has %+v, want one entry", index)
	}
	return files, index[0]
}

func TestAnArchiveHasTheNameThatTheKubeletAsksFor(t *testing.T) {
	for given, want := range map[string]string{
		"shop:1": "docker.io/library/shop:1", "team/shop:1": "docker.io/team/shop:1", "docker.io/shop:1": "docker.io/library/shop:1",
		"localhost/shop:1": "localhost/shop:1", "index.example/shop:1": "index.example/shop:1",
	} {
		_, root := archived(t, Config{Name: given, Program: program(t, elf.EM_X86_64)})
		if got := root.Annotations["io.containerd.image.name"]; got != want {
			t.Errorf("%s is named %s, want %s", given, got, want)
		}
	}
}

func TestEachArchitecturePullsItsProgramAfterAPushWithDockersCredentials(t *testing.T) {
	store := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "ops" || password != "sesame" {
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		store.ServeHTTP(w, r)
	}))
	defer server.Close()
	host, dir := server.Listener.Addr().String(), t.TempDir()
	t.Setenv("DOCKER_CONFIG", dir)
	login := func(credentials string) {
		config := fmt.Appendf(nil, `{"auths": {%q: {"auth": %q}}}`, host, base64.StdEncoding.EncodeToString([]byte(credentials)))
		must(t, os.WriteFile(filepath.Join(dir, "config.json"), config, 0o600))
	}
	programs := map[string][]byte{"amd64": program(t, elf.EM_X86_64), "arm64": program(t, elf.EM_AARCH64)}
	cfg := Config{Name: host + "/pentad:1", Program: programs["amd64"], OtherPrograms: [][]byte{programs["arm64"]}}
	images, err := Build(cfg)
	must(t, err)

	login("ops:expired")
	if _, err := images.Push(t.Context(), cfg.Name); err == nil || !strings.Contains(err.Error(), "docker login "+host) {
		t.Fatalf("with a wrong password: got %v, want the advice to log in", err)
	}
	login("ops:sesame")
	digest, err := images.Push(t.Context(), cfg.Name)
	must(t, err)
	_, err = images[:1].Push(t.Context(), cfg.Name+"-amd64")
	must(t, err)

	files, root := archived(t, cfg)
	if root.Digest != digest {
		t.Errorf("the archive has %s, but %s was pushed", root.Digest, digest)
	}
	tag, err := parseName(cfg.Name)
	must(t, err)
	for architecture, want := range programs {
		pulled, err := remote.Image(tag, remote.WithAuthFromKeychain(authn.DefaultKeychain), remote.WithPlatform(v1.Platform{OS: "linux", Architecture: architecture}))
		must(t, err)
		must(t, validate.Image(pulled))
		if got, _ := unpack(t, mutate.Extract(pulled)); !bytes.Equal(got["usr/bin/pentad"], want) {
			t.Errorf("%s pulls another program", architecture)
		}
		manifest, err := pulled.Manifest()
		must(t, err)
		if files["blobs/sha256/"+manifest.Layers[0].Digest.Hex] == nil {
			t.Errorf("the archive lacks the layer for %s", architecture)
		}
	}
}
