package dev_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/dev"
)

func TestTheCenterOfASaleIsAddedLaterWithSpareInstancesAndNoServer(t *testing.T) {
	data, center := t.TempDir(), dev.ElasticPlace().Center
	cfg := smallConfig(t, data)
	cfg.Estate, cfg.Sale = dev.SaleEstate, &dev.SaleConfig{Instances: map[string]int{center: 3}}
	site := open(t, cfg)
	before := len(site.Supervisor().Names())
	if err := site.LayElastic(); err != nil {
		t.Fatal(err)
	}
	if got, want := site.Supervisor().Names()[before:], []string{"relay-sz-b-1", "agent-sz-b", "sample-sz-b"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	instances, err := site.Instances(center)
	if err != nil || len(instances) != dev.MostInstances+1 || instances[dev.MostInstances].Unit != dev.ElasticUnit {
		t.Errorf("got %+v, %v, want %d instances and one of the elastic unit", instances, err, dev.MostInstances)
	}
	registry, err := os.ReadFile(filepath.Join(data, "registry", center+".yaml"))
	if got := strings.Count(string(registry), "name: catalog-sz-b-"); err != nil || got != 3 {
		t.Errorf("the registry lists %d instances, want 3: %v", got, err)
	}
}

func TestASaleNeedsItsOwnEstate(t *testing.T) {
	cfg := smallConfig(t, t.TempDir())
	cfg.Sale = &dev.SaleConfig{}
	_, err := dev.Open(cfg)
	usage(t, err, "estate", "a sale needs the built-in estate")
}
