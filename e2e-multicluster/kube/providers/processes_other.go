//go:build !linux

package providers

import (
	"errors"

	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/needs"
)

var errNeedsLinux = errors.New("the provider processes needs Linux, because its clusters run in network namespaces")

func runProcesses(tests func() int) int { return needs.Unless(errNeedsLinux, nil, tests) }

func newProcesses(string) (kube.Provider, error) { return nil, errNeedsLinux }
