package kube

import (
	"compress/gzip"
	"debug/elf"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"pentad.dev/pentad/ops/image/oci"
)

// WriteImage writes an archive for [Cluster.Load] with an image that runs one program. The image holds the program, and the C libraries
// that it needs, as this machine has them. In a container it is found by the name of its file.
func WriteImage(archive, name, program string) error {
	entry := "/" + filepath.Base(program)
	config := oci.Config{User: oci.Nobody, Env: []string{"PATH=/"}, Entrypoint: []string{entry}, WorkingDir: "/"}
	return WritePrograms(archive, oci.Image{Name: name, Config: config}, map[string]string{entry: program})
}

// WritePrograms is [WriteImage] for an image with its own configuration and files. programs maps paths in the image to those of this machine.
func WritePrograms(archive string, image oci.Image, programs map[string]string) error {
	paths := maps.Clone(programs)
	for _, program := range programs {
		needed, err := libraries(program)
		if err != nil {
			return fmt.Errorf("image of %s: %w", program, err)
		}
		maps.Copy(paths, needed)
	}
	image.Architecture, image.CreatedBy, image.Compression = runtime.GOARCH, "a test", gzip.NoCompression
	for _, path := range slices.Sorted(maps.Keys(paths)) {
		content, err := os.ReadFile(paths[path])
		if err != nil {
			return err
		}
		image.Files = append(image.Files, oci.File{Name: strings.TrimPrefix(path, "/"), Mode: 0o755, Content: content})
	}
	file, err := os.Create(archive)
	if err != nil {
		return err
	}
	return errors.Join(image.Write(file), file.Close())
}

// libraries returns the dynamic linker and the libraries of a program, by their paths. A program that is linked statically has none.
func libraries(program string) (map[string]string, error) {
	file, err := elf.Open(program)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	files := map[string]string{}
	if !slices.ContainsFunc(file.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP }) {
		return files, nil
	}
	out, err := exec.Command("ldd", program).Output()
	if err != nil {
		return nil, fmt.Errorf("ldd, which lists its libraries: %w (a program built with CGO_ENABLED=0 has none)", err)
	}
	for _, word := range strings.Fields(string(out)) {
		if filepath.IsAbs(word) {
			files[word] = word
		}
	}
	return files, nil
}
