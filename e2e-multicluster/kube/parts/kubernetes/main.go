// Command kubernetes is kube-apiserver, kube-proxy and a part of kube-controller-manager in one program, for machines that can't install
// them. The name of the link that starts it selects which one runs.
//
// One program links once, and its processes share memory.
package main

import (
	"fmt"
	"os"
	"path/filepath"

	"k8s.io/component-base/cli"
	apiserver "k8s.io/kubernetes/cmd/kube-apiserver/app"
	proxy "k8s.io/kubernetes/cmd/kube-proxy/app"
)

func main() {
	switch filepath.Base(os.Args[0]) {
	case "kube-apiserver":
		os.Exit(cli.Run(apiserver.NewAPIServerCommand()))
	case "kube-controller-manager":
		fmt.Fprintln(os.Stderr, runControllers(os.Args[1:]))
		os.Exit(1)
	case "kube-proxy":
		os.Exit(cli.Run(proxy.NewProxyCommand()))
	default:
		fmt.Fprintln(os.Stderr, "start this program by a link called kube-apiserver, kube-controller-manager or kube-proxy")
		os.Exit(2)
	}
}
