package dev

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
)

// unitsDeployed is the file in kindDir that says that the units have taken requests.
const unitsDeployed = "units-deployed"

// installDatabases gives each cluster its members of the stores. If no cluster has a volume, the units start again from nothing.
func (s *Site) installDatabases(ctx context.Context, c *client.Client) error {
	return step(s.cfg.Out, "installing the databases", func(waiting func(error)) error {
		err := until(ctx, waiting, func(ctx context.Context) error {
			if have, err := s.members.haveVolumes(ctx); have || err != nil {
				return err
			}
			return s.forgetUnits(ctx, c)
		})
		if err != nil {
			return err
		}

		for _, m := range s.members {
			if err := until(ctx, waiting, func(ctx context.Context) error { return s.installStores(ctx, c, m) }); err != nil {
				return err
			}
		}
		return nil
	})
}

// forgetUnits deletes the objects that describe databases which are gone, as after pentad dev delete. A Store that has moved would
// never open an empty database.
func (s *Site) forgetUnits(ctx context.Context, c *client.Client) error {
	if err := os.Remove(s.path(kindDir, unitsDeployed)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	objects := [][2]string{{"Application", "orders"}}
	for _, store := range kindStores {
		objects = append(objects, [2]string{"RecoveryPlan", "leave-" + s.firstPrimary(store).Region})
	}
	objects = append(objects, [2]string{"Unitization", "users"})
	for _, store := range kindStores {
		objects = append(objects, [2]string{"Store", store})
	}

	for _, object := range objects {
		kind, name := object[0], object[1]
		err := c.OfKind(kind).Delete(ctx, name, metav1.DeleteOptions{})
		if err == nil {
			return fmt.Errorf("deleting %s %s, because its databases are gone", kind, name)
		}
		if !apierrors.IsNotFound(err) {
			return err
		}
	}
	return nil
}

// deployUnits creates the databases, and deploys the units and their gateways. Like the sample, they then belong to the user.
func (s *Site) deployUnits(ctx context.Context, c *client.Client) error {
	deployed := s.path(kindDir, unitsDeployed)
	if _, err := os.Stat(deployed); err == nil {
		return nil
	}

	var tries []func(context.Context) error
	for _, store := range kindStores {
		tries = append(tries, func(ctx context.Context) error { return s.createStore(ctx, c, store) })
	}
	tries = append(tries, func(ctx context.Context) error {
		estate := &v1alpha1.Estate{ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.EstateName}}
		estate.Spec.Workloads = &v1alpha1.EstateWorkloads{SidecarImage: s.image.name, EnvoyImage: s.cfg.Kind.envoyImage()}
		_, err := c.Estates().Apply(ctx, estate, metav1.ApplyOptions{FieldManager: fieldManager, Force: true})
		return err
	})
	tries = append(tries, func(ctx context.Context) error { return s.deploy(ctx, c, "units", "orders", "gateway") })
	for _, user := range []string{"0", "99"} {
		tries = append(tries, func(ctx context.Context) error { return s.members[0].serves(ctx, user) })
	}

	err := step(s.cfg.Out, "deploying the units", func(waiting func(error)) error {
		for _, try := range tries {
			if err := until(ctx, waiting, try); err != nil {
				return err
			}
		}
		return process.ReplaceFile(deployed, nil, 0o644)
	})
	if err != nil {
		return err
	}

	if err := probe(ctx, s.front.url()+"/.pentad/ready"); err != nil {
		fmt.Fprintf(s.cfg.Out, "warning: the gateway doesn't answer at %s, so this machine may have no route to the nodes: %v\n",
			s.front.url(), err)
	}
	return nil
}

// serves returns an error unless a cluster's gateway gets a user's orders. It asks from the node, which this machine may not reach.
func (m member) serves(ctx context.Context, user string) error {
	node, err := m.Find(ctx)
	if err != nil {
		return err
	}

	const get = `exec 3<>"/dev/tcp/$0/$1"; printf 'GET /orders?user=%s HTTP/1.1\r\nHost: localhost\r\n\r\n' "$2" >&3; timeout 10 head -1 <&3`
	status, err := m.Exec(ctx, "bash", "-ec", get, node.Address, strconv.Itoa(gatewayPort), user)
	if err == nil && !strings.HasPrefix(status, "HTTP/1.1 200 ") {
		err = fmt.Errorf("the gateway answers user %s with %q", user, strings.TrimSpace(status))
	}
	return err
}
