// Command image packs programs into an archive with a container image, and pushes the image.
package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"flag"
	"fmt"
	"os"
	"strconv"
	"time"

	"pentad.dev/pentad/internal/tooling/image"
	"pentad.dev/pentad/process"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "image:", err)
		os.Exit(1)
	}
}

func run() (err error) {
	cfg := image.Config{Compression: gzip.DefaultCompression}
	flag.Func("program", "a static `file` for Linux; repeat it for each architecture", func(path string) error {
		program, err := os.ReadFile(path)
		if cfg.Program == nil {
			cfg.Program = program
		} else {
			cfg.OtherPrograms = append(cfg.OtherPrograms, program)
		}
		return err
	})
	flag.StringVar(&cfg.Name, "name", "", "the `name` of the image in the archive, with a tag")
	flag.StringVar(&cfg.Version, "version", "", "the program's `version`")
	licences := flag.String("licences", "", "the `file` with the licences of all that is in the program")
	output := flag.String("output", "", "the `file` to write")
	push := flag.String("push", "", "also push the image under this `name`")
	check := flag.Bool("check", false, "only check the names")
	flag.Parse()

	if err = image.CheckName(cfg.Name); err == nil && *push != "" {
		err = image.CheckName(*push)
	}
	if err != nil || *check {
		return err
	}
	if cfg.Licences, err = os.ReadFile(*licences); err != nil {
		return err
	}
	if epoch := os.Getenv("SOURCE_DATE_EPOCH"); epoch != "" {
		seconds, err := strconv.ParseInt(epoch, 10, 64)
		if err != nil {
			return fmt.Errorf("SOURCE_DATE_EPOCH: %q is not a number of seconds", epoch)
		}
		cfg.Created = time.Unix(seconds, 0)
	}
	return publish(cfg, *output, *push)
}

func publish(cfg image.Config, output, push string) error {
	images, err := image.Build(cfg)
	if err != nil {
		return err
	}
	var archive bytes.Buffer
	if err := images.Write(&archive, cfg.Name); err != nil {
		return err
	}
	if err := process.ReplaceFile(output, archive.Bytes(), 0o644); err != nil {
		return err
	}
	fmt.Printf("%s has the image %s\n", output, cfg.Name)
	if push == "" {
		return nil
	}
	fmt.Printf("pushing %d MiB to %s\n", archive.Len()>>20, push)
	digest, err := images.Push(context.Background(), push)
	if err != nil {
		return err
	}
	fmt.Printf("pushed %s@%s\n", push, digest)
	return nil
}
