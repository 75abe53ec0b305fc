// Package image builds container images for Linux without a container engine, and writes them to archives or registries.
// Equal input gives equal bytes.
package image

import (
	"archive/tar"
	"bytes"
	"io"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// Nobody is a user and a group for containers. It has no entry in a list of users, and owns no file.
const Nobody = "65532:65532"

// Container says what the containers of an image run.
type Container = v1.Config

// File is a file that belongs to root. A name that ends with a slash is a directory.
type File struct {
	Name    string
	Mode    int64
	Content []byte
}

// Image is an image with one layer.
type Image struct {
	// Name has a tag, as in registry.example/pentad:1.2.3.
	Name      string
	Container Container
	// Files are in the order in which they are unpacked.
	Files []File
}

// build returns the image for an architecture, as in GOARCH. compression is a level of package gzip.
func (i Image) build(architecture string, created time.Time, compression int) (v1.Image, error) {
	var files bytes.Buffer
	if err := writeTar(&files, i.Files, created); err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files.Bytes())), nil }
	layer, err := tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer), tarball.WithCompressionLevel(compression), tarball.WithCompressedCaching)
	if err != nil {
		return nil, err
	}
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	at := v1.Time{Time: created.UTC()}
	base, err = mutate.ConfigFile(base, &v1.ConfigFile{OS: "linux", Architecture: architecture, Created: at, Config: i.Container, RootFS: v1.RootFS{Type: "layers"}})
	if err != nil {
		return nil, err
	}
	return mutate.Append(base, mutate.Addendum{Layer: layer, History: v1.History{Created: at}})
}

func writeTar(w io.Writer, files []File, modified time.Time) error {
	archive := tar.NewWriter(w)
	for _, f := range files {
		header := &tar.Header{Typeflag: tar.TypeReg, Name: f.Name, Mode: f.Mode, Size: int64(len(f.Content)), ModTime: modified}
		if strings.HasSuffix(f.Name, "/") {
			header.Typeflag = tar.TypeDir
		}
		if err := archive.WriteHeader(header); err != nil {
			return err
		}
		if _, err := archive.Write(f.Content); err != nil {
			return err
		}
	}
	return archive.Close()
}
