package image

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"debug/elf"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"
)

// program returns the head of a program for Linux, which is all that is read of it.
func program(t *testing.T, machine elf.Machine, parts ...elf.ProgType) []byte {
	t.Helper()
	var out bytes.Buffer
	header := elf.Header64{
		Ident: [elf.EI_NIDENT]byte{0x7f, 'E', 'L', 'F', byte(elf.ELFCLASS64), byte(elf.ELFDATA2LSB), byte(elf.EV_CURRENT)},
		Type:  uint16(elf.ET_EXEC), Machine: uint16(machine), Version: uint32(elf.EV_CURRENT), Ehsize: 64,
		Phoff: 64, Phentsize: 56, Phnum: uint16(len(parts)),
	}
	if err := binary.Write(&out, binary.LittleEndian, header); err != nil {
		t.Fatal(err)
	}
	for _, part := range parts {
		if err := binary.Write(&out, binary.LittleEndian, elf.Prog64{Type: uint32(part)}); err != nil {
			t.Fatal(err)
		}
	}
	return out.Bytes()
}

// descriptor refers to a part of the image.
type descriptor struct {
	Digest      string
	Size        int
	Platform    struct{ Architecture, OS string }
	Annotations map[string]string
}

func blobPath(d descriptor) string { return "blobs/" + strings.Replace(d.Digest, ":", "/", 1) }

func unpack(t *testing.T, packed io.Reader) (files map[string][]byte, names []string) {
	t.Helper()
	files = map[string][]byte{}
	for archive := tar.NewReader(packed); ; {
		header, err := archive.Next()
		if err == io.EOF {
			return files, names
		}
		if err != nil {
			t.Fatal(err)
		}
		if files[header.Name], err = io.ReadAll(archive); err != nil {
			t.Fatal(err)
		}
		names = append(names, fmt.Sprintf("%s %o", header.Name, header.Mode))
	}
}

func read[T any](t *testing.T, files map[string][]byte, name string) (into T) {
	t.Helper()
	if err := json.Unmarshal(files[name], &into); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return into
}

// TestTheImageHoldsTheProgramAlone follows the digests as a container runtime does.
func TestTheImageHoldsTheProgramAlone(t *testing.T) {
	in := Config{Name: "registry.example:5000/ops/pentad:1.2.3", Version: "1.2.3", Program: program(t, elf.EM_X86_64), Licences: []byte("Apache"), Created: time.Unix(1e9, 0).UTC()}
	var packed, again bytes.Buffer
	if err := Write(&packed, in); err != nil {
		t.Fatal(err)
	}
	if err := Write(&again, in); err != nil || !bytes.Equal(packed.Bytes(), again.Bytes()) {
		t.Errorf("equal content gives another archive, %v", err)
	}
	files, _ := unpack(t, &packed)
	blob := func(d descriptor) string {
		content := files[blobPath(d)]
		if got := fmt.Sprintf("sha256:%x", sha256.Sum256(content)); got != d.Digest || len(content) != d.Size {
			t.Errorf("%s has digest %s and %d bytes, want %+v", blobPath(d), got, len(content), d)
		}
		return blobPath(d)
	}
	index := read[struct{ Manifests []descriptor }](t, files, "index.json").Manifests
	if len(index) != 1 || index[0].Annotations["io.containerd.image.name"] != in.Name || index[0].Platform.Architecture != "amd64" || index[0].Platform.OS != "linux" {
		t.Fatalf("the index has %+v", index)
	}
	manifest := read[struct {
		Config descriptor
		Layers []descriptor
	}](t, files, blob(index[0]))
	config := read[struct {
		Config struct {
			User            string
			Entrypoint, Env []string
		}
		RootFS struct {
			DiffIDs []string `json:"diff_ids"`
		}
	}](t, files, blob(manifest.Config))
	if config.Config.User != "65532:65532" || !slices.Equal(config.Config.Entrypoint, []string{"/usr/bin/pentad"}) ||
		!slices.Equal(config.Config.Env, []string{"PATH=/usr/bin"}) {
		t.Errorf("the configuration is %+v", config.Config)
	}
	layer, err := gzip.NewReader(bytes.NewReader(files[blob(manifest.Layers[0])]))
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.New()
	inside, names := unpack(t, io.TeeReader(layer, sum))
	if _, err := io.Copy(sum, layer); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprintf("sha256:%x", sum.Sum(nil)); !slices.Equal(config.RootFS.DiffIDs, []string{got}) {
		t.Errorf("the layer has digest %s, want %v", got, config.RootFS.DiffIDs)
	}
	want := []string{"usr/ 755", "usr/bin/ 755", "usr/share/ 755", "usr/share/doc/ 755", "usr/share/doc/pentad/ 755", "usr/bin/pentad 755",
		"usr/share/doc/pentad/copyright 644"}
	if !slices.Equal(names, want) || !bytes.Equal(inside["usr/bin/pentad"], in.Program) {
		t.Errorf("the layer has %q, want %q", names, want)
	}
	saved := read[[]struct {
		Config   string
		RepoTags []string
		Layers   []string
	}](t, files, "manifest.json")
	if len(saved) != 1 || files[saved[0].Config] == nil || files[saved[0].Layers[0]] == nil || saved[0].RepoTags[0] != in.Name {
		t.Errorf("the index of docker save is %+v", saved)
	}
}

func TestWhatCannotRunInTheImageIsRefused(t *testing.T) {
	for want, in := range map[string]Config{
		"build it with CGO_ENABLED=0": {Name: "pentad:1", Program: program(t, elf.EM_X86_64, elf.PT_INTERP)},
		"build it with GOOS=linux":    {Name: "pentad:1", Program: []byte("#!/bin/sh\n")},
		"must look like":              {Name: "pentad:1.2+3", Program: program(t, elf.EM_X86_64)},
		"two programs are for arm64":  {Name: "pentad:1", Program: program(t, elf.EM_AARCH64), OtherPrograms: [][]byte{program(t, elf.EM_AARCH64)}},
		"must have a tag":             {Name: "registry.example:5000/pentad", Program: program(t, elf.EM_X86_64)},
	} {
		if err := Write(io.Discard, in); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
