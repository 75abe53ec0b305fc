package kind

import (
	"archive/tar"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// Logs writes the node's console, its pods' logs and, if it runs, its journal into dir. Unlike `kind export logs`, it works for a
// killed cluster too.
func (c *Cluster) Logs(ctx context.Context, dir string) error {
	node, err := c.Find(ctx)
	if err != nil {
		return err
	}
	save := func(name string, args ...string) error {
		out, err := c.Driver.run(ctx, "docker", args...)
		return errors.Join(err, writeLog(filepath.Join(dir, name), strings.NewReader(out)))
	}
	errs := []error{save("console.log", "logs", c.Container())}
	if node.Running {
		errs = append(errs, save("journal.log", "exec", c.Container(), "journalctl", "--no-pager"))
	}
	archive, err := c.Driver.run(ctx, "docker", "cp", c.Container()+":/var/log/pods", "-")
	return errors.Join(append(errs, err, unpack(tar.NewReader(strings.NewReader(archive)), dir))...)
}

// unpack writes the regular files of an archive below dir.
func unpack(archive *tar.Reader, dir string) error {
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil && header.Typeflag == tar.TypeReg && filepath.IsLocal(header.Name) {
			err = writeLog(filepath.Join(dir, header.Name), archive)
		}
		if err != nil {
			return err
		}
	}
}

func writeLog(path string, content io.Reader) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Close())
}
