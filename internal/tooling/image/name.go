package image

import (
	"fmt"
	"io"
	"os"

	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// NameIn returns the name of the only image in an archive of Write or `docker save`.
func NameIn(archive string) (string, error) {
	images, err := tarball.LoadManifest(func() (io.ReadCloser, error) { return os.Open(archive) })
	if err != nil {
		return "", fmt.Errorf("%s must be an uncompressed archive of `make image` or `docker save`: %w", archive, err)
	}
	if len(images) != 1 || len(images[0].RepoTags) == 0 {
		return "", fmt.Errorf("%s must contain exactly one image, with a name", archive)
	}
	return images[0].RepoTags[0], CheckName(images[0].RepoTags[0])
}
