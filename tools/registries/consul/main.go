// Consul runs `consul agent` for tests. It is a module of its own, so that Pentad doesn't depend on Consul's code.
package main

import (
	"fmt"
	"os"

	"github.com/hashicorp/consul/command/agent"
	"github.com/hashicorp/consul/command/cli"
)

func main() {
	if len(os.Args) < 2 || os.Args[1] != "agent" {
		fmt.Fprintln(os.Stderr, "usage: consul agent [flags]")
		os.Exit(2)
	}
	ui := &cli.BasicUI{}
	ui.Writer, ui.ErrorWriter = os.Stdout, os.Stderr
	os.Exit(agent.New(ui).Run(os.Args[2:]))
}
