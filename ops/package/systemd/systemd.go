// Package systemd has the units that the packages install. pentad setup writes them on machines that have no package.
package systemd

import "embed"

// Units has each unit under the name of its file.
//
//go:embed *.service
var Units embed.FS
