package image

import (
	"bytes"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"time"
)

// Config describes Pentad's image.
type Config struct {
	// Name has a tag, as in registry.example/pentad:1.2.3.
	Name    string
	Version string
	// Program is the content of a static program for Linux. It decides the image's architecture.
	Program []byte
	// OtherPrograms are builds of it for more architectures.
	OtherPrograms [][]byte
	// Licences is the text of the licences. An image that isn't distributed needs none.
	Licences []byte
	// Created is also the time of all files. It may be zero.
	Created time.Time
	// Compression is a level of package gzip. Zero doesn't compress, which is fastest for an archive that stays on this machine.
	Compression int
}

// Write writes Pentad's image as an archive for `docker load`, `ctr images import` and `kind load image-archive`.
func Write(w io.Writer, cfg Config) error {
	images, err := Build(cfg)
	if err != nil {
		return err
	}
	return images.Write(w, cfg.Name)
}

// Build returns Pentad's image for the architecture of each program.
func Build(cfg Config) (Set, error) {
	var images Set
	seen := map[string]bool{}
	for _, program := range append([][]byte{cfg.Program}, cfg.OtherPrograms...) {
		architecture, err := architectureOf(program)
		if err != nil {
			return nil, err
		}
		if seen[architecture] {
			return nil, fmt.Errorf("two programs are for %s: give one for each architecture", architecture)
		}
		seen[architecture] = true
		image, err := cfg.image(program).build(architecture, cfg.Created, cfg.Compression)
		if err != nil {
			return nil, err
		}
		images = append(images, image)
	}
	return images, nil
}

func (c Config) image(program []byte) Image {
	var files []File
	for _, dir := range []string{"usr/", "usr/bin/", "usr/share/", "usr/share/doc/", "usr/share/doc/pentad/"} {
		files = append(files, File{Name: dir, Mode: 0o755})
	}
	return Image{
		Container: Container{
			User: Nobody, Env: []string{"PATH=/usr/bin"}, Entrypoint: []string{"/usr/bin/pentad"}, WorkingDir: "/",
			Labels: map[string]string{
				"org.opencontainers.image.title": "Pentad", "org.opencontainers.image.version": c.Version, "org.opencontainers.image.licenses": "Apache-2.0",
			},
		},
		Files: append(files, File{Name: "usr/bin/pentad", Mode: 0o755, Content: program},
			File{Name: "usr/share/doc/pentad/copyright", Mode: 0o644, Content: c.Licences}),
	}
}

// architectureOf refuses what can't run alone in an image.
func architectureOf(program []byte) (string, error) {
	file, err := elf.NewFile(bytes.NewReader(program))
	if err != nil {
		return "", fmt.Errorf("program: it is not a program for Linux: build it with GOOS=linux: %w", err)
	}
	for _, part := range file.Progs {
		if part.Type == elf.PT_INTERP {
			return "", errors.New("program: it needs shared libraries, which the image doesn't have: build it with CGO_ENABLED=0")
		}
	}
	known := map[elf.Machine]string{elf.EM_X86_64: "amd64", elf.EM_AARCH64: "arm64", elf.EM_RISCV: "riscv64", elf.EM_S390: "s390x"}
	if known[file.Machine] == "" {
		return "", fmt.Errorf("program: it is for a machine of type %s, which is not supported", file.Machine)
	}
	return known[file.Machine], nil
}
