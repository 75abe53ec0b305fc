package image

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// Set has one image for each of its architectures, and at least one.
type Set []v1.Image

// CheckName refuses a name that Write and Push would refuse.
func CheckName(text string) error {
	_, err := parseName(text)
	return err
}

func parseName(text string) (name.Tag, error) {
	tag, err := name.NewTag(text, name.WithDefaultTag(""))
	if err != nil {
		return tag, fmt.Errorf("image name %q must look like registry.example/pentad:1.2.3: %w", text, err)
	}
	if tag.TagStr() == "" {
		return tag, fmt.Errorf("image name %q must have a tag, as in registry.example/pentad:1.2.3", text)
	}
	return tag, nil
}

// root returns what a tag points to: the only image, or an index of all.
func (s Set) root() (mutate.IndexAddendum, error) {
	var entries []mutate.IndexAddendum
	for _, image := range s {
		config, err := image.ConfigFile()
		if err != nil {
			return mutate.IndexAddendum{}, err
		}
		entries = append(entries, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: config.Platform()}})
	}
	if len(entries) == 1 {
		return entries[0], nil
	}
	return mutate.IndexAddendum{Add: mutate.AppendManifests(empty.Index, entries...)}, nil
}

// Push uploads the images with the credentials of `docker login`, and returns the digest that the tag then points to.
func (s Set) Push(ctx context.Context, to string) (string, error) {
	tag, err := parseName(to)
	if err != nil {
		return "", err
	}
	root, err := s.root()
	if err != nil {
		return "", err
	}
	if err := remote.Push(tag, root.Add.(remote.Taggable), remote.WithContext(ctx), remote.WithAuthFromKeychain(authn.DefaultKeychain)); err != nil {
		return "", fmt.Errorf("push %s: %w; check the name, the network, and `docker login %s`", to, err, tag.RegistryStr())
	}
	digest, err := root.Add.Digest()
	return digest.String(), err
}

// Write writes a tar file with an OCI image layout, in which the images have the given name.
func (s Set) Write(w io.Writer, as string) error {
	tag, err := parseName(as)
	if err != nil {
		return err
	}
	root, err := s.root()
	if err != nil {
		return err
	}
	// containerd stores this name as it is, but the kubelet asks for shop:1 as docker.io/library/shop:1.
	full := tag.Name()
	if tag.RegistryStr() == name.DefaultRegistry {
		full = strings.TrimPrefix(full, "index.")
	}
	root.Annotations = map[string]string{"io.containerd.image.name": full, "org.opencontainers.image.ref.name": tag.TagStr()}
	files, err := layoutFiles(mutate.AppendManifests(empty.Index, root))
	if err != nil {
		return err
	}
	saved, err := dockerManifest(s[0], as)
	if err != nil {
		return err
	}
	return writeTar(w, append(files, File{Name: "manifest.json", Mode: 0o644, Content: saved}), time.Time{})
}

// layoutFiles returns the files of a layout, sorted by name. The library writes layouts only to directories.
func layoutFiles(index v1.ImageIndex) (files []File, err error) {
	dir, err := os.MkdirTemp("", "pentad-image-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if _, err := layout.Write(dir, index); err != nil {
		return nil, err
	}
	written := os.DirFS(dir)
	err = fs.WalkDir(written, ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(written, file)
		files = append(files, File{Name: file, Mode: 0o644, Content: content})
		return err
	})
	return files, err
}

// dockerManifest returns the index of `docker save`. Without containerd's image store, Docker reads only this one, and keeps one
// architecture under a name.
func dockerManifest(image v1.Image, as string) ([]byte, error) {
	manifest, err := image.Manifest()
	if err != nil {
		return nil, err
	}
	blob := func(d v1.Descriptor) string { return path.Join("blobs", d.Digest.Algorithm, d.Digest.Hex) }
	return json.Marshal(tarball.Manifest{{Config: blob(manifest.Config), RepoTags: []string{as}, Layers: []string{blob(manifest.Layers[0])}}})
}
