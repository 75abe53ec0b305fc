package kubernetes

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestTheCopyOfTheCatalogStaysOutOfTheSecret(t *testing.T) {
	s := &State{dir: t.TempDir()}
	if err := os.Mkdir(filepath.Join(s.dir, "catalog"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, size := range map[string]int{"catalog/feeds": maxState + 1, "registries.json": 10} {
		if err := os.WriteFile(filepath.Join(s.dir, name), make([]byte, size), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	files, err := s.files()
	if got, want := slices.Sorted(maps.Keys(files)), []string{"registries.json"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
