// Command parts is etcd and CoreDNS in one program, each unchanged from its module. The name of the link that starts it selects which one
// runs. The programs of Kubernetes itself are in the folder kubernetes.
package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/coredns/coredns/coremain"
	_ "github.com/coredns/coredns/plugin/bind"
	_ "github.com/coredns/coredns/plugin/errors"
	_ "github.com/coredns/coredns/plugin/kubernetes"
	"go.etcd.io/etcd/server/v3/etcdmain"
)

func main() {
	switch filepath.Base(os.Args[0]) {
	case "etcd":
		etcdmain.Main(os.Args)
	case "coredns":
		coremain.Run()
	default:
		fmt.Fprintln(os.Stderr, "start this program by a link called etcd or coredns")
		os.Exit(2)
	}
}
