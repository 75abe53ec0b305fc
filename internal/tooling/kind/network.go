package kind

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"runtime"
	"strings"
)

// MaxNumber is the highest Cluster.Number. All ranges stay clear of kind's defaults, 10.96.0.0/16 and 10.244.0.0/16.
const MaxNumber = 90

// Pods returns the range that Connect routes to the node. Pods use only its first /24, so a Service can take another address of it
// as an external one, which survives restarts.
func (c *Cluster) Pods() netip.Prefix { return addressRange(c.Number) }

// Services returns the range of cluster IPs. It is not routed.
func (c *Cluster) Services() netip.Prefix { return addressRange(100 + c.Number) }

func addressRange(number int) netip.Prefix {
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(number)}), 16)
}

// Connect gives each running cluster routes to the pods of the others. Packets for a killed or missing cluster are dropped, because
// Docker may give its address to another container. Repeat the call whenever a cluster has started or stopped.
func (d Driver) Connect(ctx context.Context, clusters ...*Cluster) error {
	nodes, err := d.Nodes(ctx)
	if err != nil {
		return err
	}
	var errs []error
	for _, from := range clusters {
		if node, _ := from.among(nodes); !node.Running {
			continue
		}
		var script strings.Builder
		for _, to := range clusters {
			if to.Name == from.Name {
				continue
			}
			node, _ := to.among(nodes)
			route := to.route(node)
			if node.Running {
				route += " dev eth0 onlink" // otherwise the kernel refuses a gateway that a test has cut off
			}
			fmt.Fprintln(&script, "ip route replace", route)
		}
		_, err := from.Exec(ctx, "sh", "-ec", script.String())
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// route returns the route to the cluster's pods, in the syntax of ip-route(8).
func (c *Cluster) route(node Node) string {
	if !node.Running {
		return fmt.Sprint("blackhole ", c.Pods())
	}
	return fmt.Sprint(c.Pods(), " via ", node.Address)
}

// Host says how containers reach a server on this machine.
type Host struct {
	// Listen is the IP address on which the server listens.
	Listen string
	// Advertise is the IP address or DNS name that containers and pods dial.
	Advertise string
}

// Host returns how containers reach this machine. kind creates its network with its first cluster, so call it after Up.
func (d Driver) Host(ctx context.Context) (Host, error) {
	system, err := d.run(ctx, "docker", "info", "--format", "{{.OperatingSystem}}")
	if err != nil {
		return Host{}, err
	}
	if runtime.GOOS != "linux" || strings.Contains(system, "Docker Desktop") {
		// The engine runs in a VM, which forwards this name to the machine's loopback address.
		return Host{Listen: "127.0.0.1", Advertise: "host.docker.internal"}, nil
	}
	subnets, err := d.run(ctx, "docker", "network", "inspect", "--format", "{{range .IPAM.Config}}{{.Subnet}} {{end}}", network)
	if err != nil {
		return Host{}, fmt.Errorf("find kind's network (create a kind cluster first): %w", err)
	}
	addresses, err := net.InterfaceAddrs()
	if err != nil {
		return Host{}, err
	}
	for subnet := range strings.FieldsSeq(subnets) {
		for _, address := range addresses {
			if own, err := netip.ParsePrefix(address.String()); err == nil && own.Addr().Is4() && own.Masked().String() == subnet {
				return Host{Listen: own.Addr().String(), Advertise: own.Addr().String()}, nil
			}
		}
	}
	return Host{}, fmt.Errorf("this machine has no address in kind's network (%s): use a Docker engine that is neither remote nor rootless", strings.TrimSpace(subnets))
}
