package kind

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
)

// routeProtocol marks this machine's routes to pods, so that `ip route flush proto 207` removes only those.
const routeProtocol = "207"

// RouteMachine changes this machine's route to the cluster's pods. The verb is add, replace or flush. A container makes the change,
// so it needs no other rights than those for Docker. If the engine runs in a VM, only the VM gets the route.
func (c *Cluster) RouteMachine(ctx context.Context, verb string) error {
	node, err := c.Find(ctx)
	if err != nil {
		return err
	}
	route := c.route(node)
	if verb == "flush" {
		route = c.Pods().String()
	}
	container := []string{"run", "--rm", "--network", "host", "--cap-add", "NET_ADMIN", "--entrypoint", "ip", node.image}
	return c.Driver.do(ctx, "docker", slices.Concat(container, []string{"route", verb}, strings.Fields(route), []string{"proto", routeProtocol})...)
}

// FreeNumber returns a Cluster.Number that is not taken, that no other cluster has, and whose range contains no route of this machine.
func (d Driver) FreeNumber(ctx context.Context, taken ...int) (int, error) {
	nodes, err := d.Nodes(ctx)
	if err != nil {
		return 0, err
	}
	routes, _ := os.ReadFile("/proc/net/route") // only Linux has the file, and only there do routes change
	taken = append(routedNumbers(string(routes)), taken...)
	for _, node := range nodes {
		taken = append(taken, node.Number)
	}
	// Real networks often use the lowest ranges. The random start separates processes that choose at the same time.
	start := 10 + rand.IntN(25)
	for i := range MaxNumber {
		if number := (start+i)%MaxNumber + 1; !slices.Contains(taken, number) {
			return number, nil
		}
	}
	return 0, errors.New("all address ranges for pods are in use: delete unused kind clusters, and run `sudo ip route flush proto " + routeProtocol + "`")
}

// routedNumbers returns N for each destination 10.N.x.x in the text of /proc/net/route.
func routedNumbers(table string) (numbers []int) {
	for line := range strings.Lines(table) {
		var device string
		var destination uint32
		_, err := fmt.Sscanf(line, "%s %x ", &device, &destination)
		if address := binary.NativeEndian.AppendUint32(nil, destination); err == nil && address[0] == 10 {
			numbers = append(numbers, int(address[1]))
		}
	}
	return numbers
}
