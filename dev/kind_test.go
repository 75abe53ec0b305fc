package dev_test

import (
	"os"
	"path/filepath"
	"testing"

	"pentad.dev/pentad/dev"
)

func TestWrongOptionsForClustersAreRefused(t *testing.T) {
	for want, cfg := range map[string]dev.Config{
		`--listen: "0.0.0.0"`:       {Listen: "0.0.0.0"},
		`--listen: "::"`:            {Listen: "::"},
		`--listen: "127.0.0.1:80"`:  {Listen: "127.0.0.1:80"},
		`--kind-prefix: "My trial"`: {Kind: &dev.KindConfig{Prefix: "My trial"}},
		`--postgres-image: "a b"`:   {Kind: &dev.KindConfig{Prefix: "a", PostgresImage: "a b"}},
		`--envoy-image: "-x"`:       {Kind: &dev.KindConfig{Prefix: "a", EnvoyImage: "-x"}},
		`--load-archive: "sample"`:  {Kind: &dev.KindConfig{Prefix: "a", Archive: "sample"}},
		"combined with --kind":      {Kind: &dev.KindConfig{Prefix: "a"}, Estate: dev.PlainEstate},
		"add --kind or --listen":    {ImageArchive: "kind.yaml"},
		"kind.yaml must be an":      {ImageArchive: "kind.yaml", Listen: dev.ListenKind},
	} {
		cfg.Data = t.TempDir()
		_, err := dev.New(cfg)
		usage(t, err, want)
	}
}

func TestAStartWithKindSaysWhatIsMissing(t *testing.T) {
	programs := t.TempDir()
	t.Setenv("PATH", programs)
	install := func(name string) {
		if err := os.Symlink("/bin/true", filepath.Join(programs, name)); err != nil {
			t.Fatal(err)
		}
	}
	run := func(cfg dev.Config) error {
		d, err := dev.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		return d.Run(t.Context())
	}
	plain := smallConfig(t, t.TempDir())
	cfg := plain
	cfg.Estate, cfg.Kind = "", &dev.KindConfig{Prefix: "a"}
	usage(t, run(cfg), "install Docker")
	install("docker")
	usage(t, run(cfg), "install kind")
	install("kind")
	open(t, plain).Close()
	usage(t, run(cfg), "an estate without kind clusters", "--data")

	cfg.Data, cfg.Binary = t.TempDir(), "kind.yaml"
	usage(t, run(cfg), "not a program for Linux", "--image-archive")
	plain.Data = cfg.Data
	usage(t, run(plain), "add --kind")
}
