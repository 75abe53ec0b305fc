package providers

import (
	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/kube/processes"
)

func runProcesses(tests func() int) int { return processes.Run(tests) }

func newProcesses(dir string) (kube.Provider, error) {
	return processes.New(processes.Config{Dir: dir})
}
