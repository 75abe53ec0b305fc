package kube

import (
	"path/filepath"

	"pentad.dev/pentad/internal/tooling/image"
)

// WriteImage writes an archive for [Cluster.Load] with an image that runs one program. The image holds the program, and the C libraries
// that it needs, as this machine has them. In a container it is found by the name of its file.
func WriteImage(archive, name, program string) error {
	entry := "/" + filepath.Base(program)
	config := image.Container{User: image.Nobody, Env: []string{"PATH=/"}, Entrypoint: []string{entry}, WorkingDir: "/"}
	return image.WritePrograms(archive, image.Image{Name: name, Container: config}, map[string]string{entry: program})
}
