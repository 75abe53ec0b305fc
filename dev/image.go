package dev

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"pentad.dev/pentad/internal/tooling/image"
	"pentad.dev/pentad/process"
)

// ownImage is the name of the image that is made from the running program.
const ownImage = "pentad.dev/pentad:dev"

// archive is a file with Pentad's image.
type archive struct{ path, name, digest string }

// readArchive describes the archive at a path.
func readArchive(path string) (a archive, err error) {
	if a.path, err = filepath.Abs(path); err != nil {
		return a, err
	}
	if a.name, err = image.NameIn(path); err != nil {
		return a, err
	}
	a.digest, err = fileDigest(path)
	return a, err
}

func fileDigest(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	hash := sha256.New()
	_, err = io.Copy(hash, file)
	return fmt.Sprintf("%x", hash.Sum(nil)), err
}

// prepareImage returns the archive that the user has named, or else writes one with the estate's own program.
func (s *Site) prepareImage() (archive, error) {
	if s.cfg.ImageArchive != "" {
		return readArchive(s.cfg.ImageArchive)
	}
	program, err := os.ReadFile(s.cfg.Binary)
	if err != nil {
		return archive{}, err
	}
	file, err := os.Create(s.path("image.tar"))
	if err != nil {
		return archive{}, err
	}
	err = image.Write(file, image.Config{Name: ownImage, Version: process.Version(), Program: program})
	if err := errors.Join(err, file.Close()); err != nil {
		_ = os.Remove(file.Name())
		return archive{}, process.Usagef("make an image of %s: %w; or pass the archive of `make image` with --image-archive", s.cfg.Binary, err)
	}
	return readArchive(file.Name())
}
