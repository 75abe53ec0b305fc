package pack

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/federation/application/manifest"
)

// pinTimeout limits the requests for one image.
const pinTimeout = 30 * time.Second

// pin adds the digest to each image that has none. The tag stays for people; container runtimes ignore it.
func pin(ctx context.Context, objects []*unstructured.Unstructured, progress io.Writer) error {
	digests := map[string]string{}
	for _, object := range objects {
		for _, container := range manifest.Containers(object) {
			image, _ := container["image"].(string)
			if image == "" || image == "auto" || strings.Contains(image, "@") { // Istio's injector replaces "auto"
				continue
			}
			if digests[image] == "" {
				plain.Line(progress, "pinning %s", image)
				digest, err := resolve(ctx, image)
				if err != nil {
					return fmt.Errorf("%s: container %v: pin the image %q: %w; check its name, the network, and docker login", manifest.ID(object), container["name"], image, err)
				}
				digests[image] = digest
			}
			container["image"] = image + "@" + digests[image]
		}
	}
	return nil
}

// resolve returns the digest of the index if the image has several platforms, so that each node still gets its own.
func resolve(ctx context.Context, image string) (string, error) {
	ref, err := name.ParseReference(image)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, pinTimeout)
	defer cancel()
	with := []remote.Option{remote.WithContext(ctx), remote.WithAuthFromKeychain(authn.DefaultKeychain)}
	if found, err := remote.Head(ref, with...); err == nil {
		return found.Digest.String(), nil
	}
	// GET may count against a limit of pulls, but every registry serves it, and its errors have a reason.
	found, err := remote.Get(ref, with...)
	if err != nil {
		return "", err
	}
	return found.Digest.String(), nil
}
