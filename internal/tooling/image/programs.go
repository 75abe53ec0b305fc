package image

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
	"time"
)

// WritePrograms writes an archive with an image for tests, to which it adds programs of this machine and their C libraries.
// programs maps paths in the image to those of this machine.
func WritePrograms(archive string, image Image, programs map[string]string) error {
	paths := maps.Clone(programs)
	for _, program := range programs {
		needed, err := libraries(program)
		if err != nil {
			return fmt.Errorf("image of %s: %w", program, err)
		}
		maps.Copy(paths, needed)
	}
	for _, path := range slices.Sorted(maps.Keys(paths)) {
		content, err := os.ReadFile(paths[path])
		if err != nil {
			return err
		}
		image.Files = append(image.Files, File{Name: strings.TrimPrefix(path, "/"), Mode: 0o755, Content: content})
	}
	built, err := image.build(runtime.GOARCH, time.Time{}, gzip.NoCompression)
	if err != nil {
		return err
	}
	file, err := os.Create(archive)
	if err != nil {
		return err
	}
	return errors.Join(Set{built}.Write(file, image.Name), file.Close())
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
