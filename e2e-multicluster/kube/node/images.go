//go:build linux

package node

import (
	"archive/tar"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
)

// Image is an image whose files are in a folder.
type Image struct {
	// Root is the folder.
	Root string
	// Entrypoint and Command are what a container runs that names neither.
	Entrypoint, Command, Environment []string
	// Folder is the working directory.
	Folder      string
	User, Group uint32
}

// Images are the images that nodes have. Its methods are safe for concurrent use.
type Images struct {
	dir    string
	mu     sync.Mutex
	byName map[string]*Image
	loaded int
}

// NewImages keeps images in a folder.
func NewImages(dir string) *Images { return &Images{dir: dir, byName: map[string]*Image{}} }

// find returns the image that a container names, or nil if it was not loaded.
func (i *Images) find(name string) *Image {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.byName[normal(name)]
}

// normal returns an image's name without what container runtimes add.
func normal(name string) string {
	name = strings.TrimPrefix(strings.TrimPrefix(name, "docker.io/"), "library/")
	if !strings.Contains(path.Base(name), ":") && !strings.Contains(name, "@") {
		name += ":latest"
	}
	return name
}

// The parts of an OCI image layout that are needed.
type (
	descriptor struct {
		Digest      string            `json:"digest"`
		MediaType   string            `json:"mediaType"`
		Annotations map[string]string `json:"annotations"`
		Platform    *struct {
			OS           string `json:"os"`
			Architecture string `json:"architecture"`
		} `json:"platform"`
	}
	imageManifest struct {
		Manifests []descriptor `json:"manifests"` // of an index
		Config    descriptor   `json:"config"`
		Layers    []descriptor `json:"layers"`
	}
	imageConfig struct {
		Config struct {
			User       string
			Env        []string
			Entrypoint []string
			Cmd        []string
			WorkingDir string
		} `json:"config"`
	}
)

// Load reads the images of an OCI archive, as `docker save` and `make image` write it.
func (i *Images) Load(archive string) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.loaded++
	layout := filepath.Join(i.dir, fmt.Sprintf("archive-%d", i.loaded))
	defer os.RemoveAll(layout)
	if err := unpackFile(archive, layout); err != nil {
		return fmt.Errorf("image archive %s: %w", archive, err)
	}
	var index imageManifest
	if err := readJSON(filepath.Join(layout, "index.json"), &index); err != nil {
		return fmt.Errorf("image archive %s is not an OCI layout: %w", archive, err)
	}
	found := 0
	for _, d := range index.Manifests {
		name := d.Annotations["io.containerd.image.name"]
		if name == "" {
			name = d.Annotations["org.opencontainers.image.ref.name"]
		}
		if name == "" {
			continue
		}
		found++
		root := filepath.Join(i.dir, fmt.Sprintf("image-%d-%d", i.loaded, found))
		image, err := unpackImage(layout, d, root)
		if err != nil {
			return fmt.Errorf("image %s of %s: %w", name, archive, err)
		}
		i.byName[normal(name)] = image
	}
	if found == 0 {
		return fmt.Errorf("image archive %s has no image with a name: save it by name, not by id", archive)
	}
	return nil
}

func readJSON(file string, into any) error {
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, into)
}

func blob(layout string, d descriptor) (string, error) {
	kind, sum, ok := strings.Cut(d.Digest, ":")
	if !ok || !filepath.IsLocal(kind) || !filepath.IsLocal(sum) {
		return "", fmt.Errorf("digest %q is not one", d.Digest)
	}
	return filepath.Join(layout, "blobs", kind, sum), nil
}

func unpackImage(layout string, d descriptor, root string) (*Image, error) {
	var manifest imageManifest
	for depth := 0; ; depth++ {
		file, err := blob(layout, d)
		if err != nil {
			return nil, err
		}
		manifest = imageManifest{}
		if err := readJSON(file, &manifest); err != nil {
			return nil, err
		}
		if len(manifest.Manifests) == 0 {
			break
		}
		if d, err = choose(manifest.Manifests); err != nil || depth > 2 {
			return nil, errors.Join(err, errors.New("no image inside an index"))
		}
	}
	var config imageConfig
	file, err := blob(layout, manifest.Config)
	if err != nil {
		return nil, err
	}
	if err := readJSON(file, &config); err != nil {
		return nil, err
	}
	for _, layer := range manifest.Layers {
		file, err := blob(layout, layer)
		if err != nil {
			return nil, err
		}
		if err := unpackFile(file, root); err != nil {
			return nil, fmt.Errorf("layer %s: %w", layer.Digest, err)
		}
	}
	image := &Image{
		Root: root, Entrypoint: config.Config.Entrypoint, Command: config.Config.Cmd, Environment: config.Config.Env, Folder: config.Config.WorkingDir,
	}
	image.User, image.Group, err = user(config.Config.User)
	return image, err
}

// choose returns the image for this machine.
func choose(all []descriptor) (descriptor, error) {
	for _, d := range all {
		if d.Platform == nil || d.Platform.OS == "linux" && d.Platform.Architecture == runtime.GOARCH {
			return d, nil
		}
	}
	return descriptor{}, fmt.Errorf("there is none for linux/%s", runtime.GOARCH)
}

// user reads the user and group of an image. Those by name would need the image's list of users.
func user(text string) (id, group uint32, err error) {
	if text == "" {
		return 0, 0, nil
	}
	first, second, both := strings.Cut(text, ":")
	a, err := strconv.ParseUint(first, 10, 32)
	if err != nil {
		return 0, 0, fmt.Errorf("its user %q is a name: give the number", text)
	}
	if both {
		b, err := strconv.ParseUint(second, 10, 32)
		if err != nil {
			return 0, 0, fmt.Errorf("its group %q is a name: give the number", text)
		}
		return uint32(a), uint32(b), nil
	}
	return uint32(a), 0, nil
}

// unpackFile unpacks a tar file, compressed by gzip or not, into a folder. Nothing is written outside of it.
func unpackFile(file, folder string) error {
	archive, err := os.Open(file)
	if err != nil {
		return err
	}
	defer archive.Close()
	var reader io.Reader = archive
	if zipped, err := gzip.NewReader(archive); err == nil {
		reader = zipped
	} else if _, err := archive.Seek(0, io.SeekStart); err != nil {
		return err
	}
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	root, err := os.OpenRoot(folder)
	if err != nil {
		return err
	}
	defer root.Close()
	entries := tar.NewReader(reader)
	for {
		header, err := entries.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if err := unpack(root, header, entries); err != nil {
			return fmt.Errorf("%s: %w", header.Name, err)
		}
	}
}

// whiteout marks files of lower layers that an image no longer has.
const whiteout, opaque = ".wh.", ".wh..wh..opq"

func unpack(root *os.Root, header *tar.Header, content io.Reader) error {
	name := strings.TrimPrefix(path.Clean("/"+header.Name), "/")
	if name == "" {
		return nil
	}
	folder, base := path.Split(name)
	if folder != "" {
		if err := root.MkdirAll(path.Clean(folder), 0o755); err != nil {
			return err
		}
	}
	if base == opaque {
		return errors.New("test nodes don't have layers that replace a folder as a whole")
	}
	if hidden, is := strings.CutPrefix(base, whiteout); is {
		return root.RemoveAll(path.Join(folder, hidden))
	}
	mode := header.FileInfo().Mode()
	if header.Typeflag != tar.TypeDir {
		if err := root.RemoveAll(name); err != nil {
			return err
		}
	}
	switch header.Typeflag {
	case tar.TypeDir:
		if err := root.MkdirAll(name, 0o755); err != nil {
			return err
		}
	case tar.TypeReg:
		file, err := root.OpenFile(name, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
		if err != nil {
			return err
		}
		if _, err := io.Copy(file, content); err != nil {
			return errors.Join(err, file.Close())
		}
		if err := file.Close(); err != nil {
			return err
		}
	case tar.TypeSymlink:
		return root.Symlink(header.Linkname, name)
	case tar.TypeLink:
		return root.Link(strings.TrimPrefix(path.Clean("/"+header.Linkname), "/"), name)
	default:
		return nil // devices: containers get this machine's
	}
	if os.Geteuid() == 0 { // only root can give a file away
		if err := root.Chown(name, header.Uid, header.Gid); err != nil {
			return err
		}
	}
	return root.Chmod(name, mode.Perm()|mode&(os.ModeSetuid|os.ModeSetgid|os.ModeSticky))
}
