package dev

import (
	"os"
	"path/filepath"
	"strings"

	"pentad.dev/pentad/internal/foundation/yamlfile"
	"pentad.dev/pentad/process"
)

// AdminPages returns the addresses of the admin pages of all servers, relays and agents of the estate in a data folder, by process.
func AdminPages(data string) (map[string]string, error) {
	files, err := filepath.Glob(filepath.Join(data, "config", "*.yaml"))
	if err != nil {
		return nil, process.Usagef("data folder %q: %w", data, err)
	}
	pages := map[string]string{}
	for _, path := range files {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		var config struct {
			Listen struct {
				Admin string `json:"admin"`
			} `json:"listen"`
			DataDir string `json:"dataDir"`
		}
		if err := yamlfile.Default().Unmarshal(text, &config); err != nil {
			return nil, process.Usagef("%s: %w", path, err)
		}
		if config.DataDir != "" { // the sample workload has no data folder, and its page shows nothing of interest
			pages[strings.TrimSuffix(filepath.Base(path), ".yaml")] = config.Listen.Admin
		}
	}
	if len(pages) == 0 {
		return nil, process.Usagef("data folder %q contains no estate: start one with pentad dev, set KUBECONFIG, "+
			"or pass the addresses of admin pages, such as 127.0.0.1:7403", data)
	}
	return pages, nil
}
