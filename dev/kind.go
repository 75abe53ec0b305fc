package dev

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"pentad.dev/pentad/internal/tooling/kind"
	"pentad.dev/pentad/process"
)

//go:embed kind.yaml
var kindEstate []byte

const (
	// kindDir is the directory with the clusters' kubeconfigs. It exists only in the data directory of an estate with kind clusters.
	kindDir = "kind"
	// firstRange gives the first cluster's pods 10.40.0.0/16. Only the nodes have routes to pods, so two estates don't conflict.
	firstRange = 40
	// roleCluster is the role of a kind cluster among the targets of faults. The Supervisor doesn't know it.
	roleCluster Role = "cluster"
)

// KindConfig configures an estate with a kind cluster in each of three regions.
type KindConfig struct {
	// Prefix gives the clusters the names PREFIX-REGION in kind.
	Prefix string
	// NodeImage is the image of new nodes. If it is empty, kind uses its default.
	NodeImage string
	// PostgresImage and EnvoyImage are the images of the databases and the gateways. Empty ones mean the defaults.
	PostgresImage, EnvoyImage string
	// Archive is a file with further images for the nodes, such as those two. It may be empty.
	Archive string
}

// The images that the clusters pull, unless KindConfig names others.
const (
	DefaultPostgresImage = "docker.io/library/postgres:17"
	DefaultEnvoyImage    = "docker.io/envoyproxy/envoy:distroless-v1.40.0"
)

func (c *KindConfig) postgresImage() string { return cmp.Or(c.PostgresImage, DefaultPostgresImage) }
func (c *KindConfig) envoyImage() string    { return cmp.Or(c.EnvoyImage, DefaultEnvoyImage) }

var validImage = regexp.MustCompile(`^\w[\w.:/@-]{0,511}$`)

// checkImages refuses wrong names of images, and an archive that is no file.
func (c *KindConfig) checkImages() error {
	for flag, name := range map[string]string{"--postgres-image": c.postgresImage(), "--envoy-image": c.envoyImage()} {
		if !validImage.MatchString(name) {
			return process.Usagef("%s: %.100q must be the name of an image of at most 512 characters, as in registry.example/name:1", flag, name)
		}
	}
	if c.Archive == "" {
		return nil
	}
	if info, err := os.Stat(c.Archive); err != nil || !info.Mode().IsRegular() {
		return process.Usagef("--load-archive: %.200q must be a file that `docker save` has written", c.Archive)
	}
	return nil
}

var validPrefix = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,29}$`)

// member is a kind cluster of the estate.
type member struct {
	*kind.Cluster
	// spec has the name and the place of its Cluster object.
	spec Spec
}

// members are kind clusters whose pods reach each other.
type members []member

// estate returns the estate that the configuration selects.
func (c Config) estate() (*Estate, error) {
	switch {
	case c.Kind == nil && c.Estate == BankEstate && c.Bank != nil && c.Bank.FiveCenters:
		return fiveCenterBankEstate(), nil
	case c.Kind == nil && c.Estate == BankEstate && c.Bank != nil && c.Bank.Elastic:
		return elasticBankEstate(), nil
	case c.Kind == nil:
		return ReadEstate(c.Estate)
	case c.Estate != "":
		return nil, process.Usagef("--estate: %q can't be combined with --kind: use --listen %s, and let your own clusters join", c.Estate, ListenKind)
	case !validPrefix.MatchString(c.Kind.Prefix):
		return nil, process.Usagef("--kind-prefix: %.100q must be 1 to 30 lowercase letters, digits or hyphens, and not begin with a hyphen", c.Kind.Prefix)
	}
	estate := &Estate{}
	return estate, process.ParseConfig("the built-in estate for kind", kindEstate, estate)
}

// ownerOf returns the mark of a data directory's clusters: its real path, which stays the same after the directory is removed.
func ownerOf(data string) string {
	data, err := filepath.Abs(data)
	if err != nil {
		return "" // no cluster has this owner
	}
	if resolved, err := filepath.EvalSymlinks(data); err == nil {
		return resolved
	}
	return filepath.Join(ownerOf(filepath.Dir(data)), filepath.Base(data))
}

// ownedBy returns the kind clusters that were created for a data directory.
func ownedBy(ctx context.Context, data string) (owned []*kind.Cluster, err error) {
	nodes, err := kind.Driver{}.Nodes(ctx)
	for _, node := range nodes {
		cluster := &kind.Cluster{Name: node.Cluster, Owner: ownerOf(data)}
		if _, err := cluster.Find(ctx); err == nil {
			owned = append(owned, cluster)
		} else if !errors.Is(err, kind.ErrForeign) && !errors.Is(err, kind.ErrNotFound) {
			return nil, err
		}
	}
	return owned, err
}

// claimMembers checks that the data directory is for this type of estate, and that the names of its clusters are free.
func (s *Site) claimMembers(ctx context.Context) error {
	_, err := os.Stat(s.path(kindDir))
	resumes := err == nil
	switch _, err := os.Stat(s.path("estate.yaml")); {
	case s.cfg.Kind == nil && resumes:
		return process.Usagef("%s has an estate with kind clusters: add --kind (make kind), or name another directory with --data", s.cfg.Data)
	case s.cfg.Kind == nil:
		return nil
	case err == nil && !resumes:
		return process.Usagef("%s has an estate without kind clusters: remove the directory, or name another with --data (make kind DATA=DIRECTORY)", s.cfg.Data)
	}
	for i, place := range s.estate.Places() {
		name := place.Center + "-k8s"
		m := member{spec: Spec{Name: name, Role: roleCluster, Place: place.Place}, Cluster: &kind.Cluster{
			Name: s.cfg.Kind.Prefix + "-" + place.Region, Owner: ownerOf(s.cfg.Data), Number: firstRange + i,
			Kubeconfig: s.path(kindDir, name), NodeImage: s.cfg.Kind.NodeImage, Region: place.Region, Zone: place.Center,
		}}
		if _, err := m.Find(ctx); errors.Is(err, kind.ErrForeign) {
			return process.Usagef("%w, or choose other names with --kind-prefix", err)
		}
		s.members = append(s.members, m)
	}
	owned, err := ownedBy(ctx, s.cfg.Data)
	if err != nil {
		return err
	}
	for _, c := range owned {
		if !resumes {
			return process.Usagef("kind cluster %s is left from a removed estate in %s: run `%s`", c.Name, s.cfg.Data, s.devCommand("delete"))
		}
		if !slices.ContainsFunc(s.members, func(m member) bool { return m.Name == c.Name }) {
			return process.Usagef("--kind-prefix: %q is not the prefix of this estate's cluster %s: use that, or run `%s`", s.cfg.Kind.Prefix, c.Name, s.devCommand("delete"))
		}
	}
	return os.MkdirAll(s.path(kindDir), 0o700)
}

// each calls do for all clusters at once. The first error stops the other calls.
func (all members) each(ctx context.Context, do func(context.Context, member) error) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, m := range all {
		group.Go(func() error { return do(ctx, m) })
	}
	return group.Wait()
}

// in returns the clusters that belong to a target.
func (all members) in(t target) members {
	return slices.DeleteFunc(slices.Clone(all), func(m member) bool { return !t.contains(m.spec) })
}

// connect updates the routes between the clusters.
func (all members) connect(ctx context.Context) error {
	var clusters []*kind.Cluster
	for _, m := range all {
		clusters = append(clusters, m.Cluster)
	}
	return kind.Driver{}.Connect(ctx, clusters...)
}

// up creates or starts the clusters. It has no time limit, because kind may have to download its node image.
func (all members) up(ctx context.Context) error {
	return all.each(ctx, func(ctx context.Context, m member) error {
		_ = os.Remove(m.Kubeconfig + ".lock") // a killed kind leaves it behind
		return m.Up(ctx)
	})
}

// stop kills the clusters, and reports those that may still run.
func (all members) stop(out io.Writer) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	errs := make([]error, len(all))
	var kills sync.WaitGroup
	for i, m := range all {
		kills.Go(func() { errs[i] = m.Kill(ctx) })
	}
	kills.Wait()
	for i, err := range errs {
		if err != nil && !errors.Is(err, kind.ErrNotFound) {
			fmt.Fprintf(out, "warning: kind cluster %s may still run: %v\n", all[i].Name, err)
		}
	}
}

// DeleteClusters deletes the kind clusters that `pentad dev --kind` created for a data directory, also if that was removed. It refuses
// while the estate runs.
func DeleteClusters(ctx context.Context, data string, out io.Writer) error {
	if _, err := os.Stat(filepath.Join(data, kindDir)); err == nil {
		dir, err := process.OpenDataDir(data, owner)
		if err != nil {
			return err
		}
		defer dir.Close()
	}
	if err := (kind.Driver{}).Check(ctx); err != nil {
		return &process.UsageError{Err: err}
	}
	owned, err := ownedBy(ctx, data)
	if err != nil {
		return err
	}
	for _, c := range owned {
		if err := c.Delete(ctx); err != nil {
			return err
		}
		fmt.Fprintf(out, "deleted kind cluster %s\n", c.Name)
	}
	fmt.Fprintf(out, "no kind cluster of %s is left\n", ownerOf(data))
	return nil
}
