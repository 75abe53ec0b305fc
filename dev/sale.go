package dev

import (
	"context"
	_ "embed"
	"errors"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev/sample"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/xds-relay/bootstrap"
)

//go:embed sale.yaml
var saleEstate []byte

// SaleEstate can be given instead of a file. It names the built-in estate of a sale.
const SaleEstate = "sale"

// The parts of a sale.
const (
	// SaleService is the service whose load moves.
	SaleService = "catalog"
	// SafeCalls is the declared safe load of one of its instances, in calls a second. It is 80 % of sample.Capacity.
	SafeCalls = sample.Capacity * 4 / 5
	// WarmUp is the declared time that a new instance needs.
	WarmUp = 2 * time.Second
	// MostInstances is the number of its instances that run in each center. Those that the registry doesn't list are spare.
	MostInstances = 10
	// ElasticUnit is the unit in ElasticPlace. It owns no shards at the baseline, and shares the store of the estate's only unit.
	ElasticUnit = "rz02"

	saleHost, ordersHost = "sale.pentad.test", "orders.pentad.test"
	// loadInterval is how often data planes report their calls. It is short, because the whole sale takes only minutes.
	loadInterval = time.Second
	// saleDeadline is the deadline of calls. It is long, because a check would take the timeouts of a busy machine for a bad release.
	saleDeadline = 10 * time.Second
)

// ElasticPlace returns the center that joins for the sale. It has no server.
func ElasticPlace() Place {
	return Place{Place: process.Place{Region: "shenzhen", Center: "sz-b"}, Role: v1alpha1.CenterFull}
}

// SaleConfig prepares the estate for a sale. The instances of SaleService get a fixed capacity, and its clients follow Site.SceneFile.
type SaleConfig struct {
	// Instances has the number of instances of SaleService that the registry of each center lists at first.
	Instances map[string]int
	// Gateways lists the centers that have a gateway, through which their client makes a part of its calls.
	Gateways []string
	// Envoy is the executable of the gateways.
	Envoy string
}

// sale is the state that a Site keeps for a sale. The methods of a nil sale describe an estate without one.
type sale struct {
	*SaleConfig
	servers   []server.Peer
	declared  bool
	entrances map[string]string
}

// SceneFile returns the path of the file with the sample.Scene of a sale.
func (s *Site) SceneFile() string { return s.path("scene.json") }

// Entrances returns the addresses that take orders from outside during a sale, by center: gateways, or clients if there are none.
func (s *Site) Entrances() map[string]string { return maps.Clone(s.sale.entrances) }

func (s *Site) prepareSale(servers []server.Peer) error {
	if s.cfg.Estate != SaleEstate {
		return process.Usagef("estate: %q: a sale needs the built-in estate %s", s.cfg.Estate, SaleEstate)
	}
	s.sale = &sale{SaleConfig: s.cfg.Sale, servers: servers, entrances: map[string]string{}}
	s.centers[ElasticPlace().Center] = &center{Place: ElasticPlace()}
	return sample.Scene{}.Save(s.SceneFile())
}

// instances returns how many instances of a service run in a center or cell.
func (s *sale) instances(service Service) int {
	if s != nil && service.Name == SaleService {
		return MostInstances
	}
	return service.Instances
}

// registered returns the instances of a center that are not spare.
func (s *sale) registered(center string, all []sample.Instance) []sample.Instance {
	if s == nil {
		return all
	}
	seen := 0
	return slices.DeleteFunc(slices.Clone(all), func(in sample.Instance) bool {
		if in.Service != SaleService {
			return false
		}
		seen++
		return seen > s.Instances[center]
	})
}

// withElasticUnit returns a copy of u, which also has the elastic unit in a sale.
func (s *sale) withElasticUnit(u Unitization) *Unitization {
	if s != nil {
		u.Units = append(slices.Clone(u.Units), Unit{
			Name: ElasticUnit, Type: v1alpha1.UnitSharded, Cells: []string{ElasticPlace().Center}, Store: u.Units[0].Store,
		})
	}
	return &u
}

// laySaleCalls returns the part of a client's configuration for the sale. It also configures the client's gateway, if it has one.
func (s *Site) laySaleCalls(place Place, load *Spec) (*sample.Sale, error) {
	calls := &sample.Sale{Service: SaleService, Scene: s.SceneFile()}
	if len(s.sale.Gateways) == 0 {
		at, listeners, err := s.listen(load.Name, sample.FrontListener)
		calls.Front, load.Listeners = at[sample.FrontListener], append(load.Listeners, listeners...)
		s.sale.entrances[place.Center] = calls.Front
		return calls, err
	}
	if !slices.Contains(s.sale.Gateways, place.Center) {
		return calls, nil
	}
	name := "gateway-" + place.Center
	at, _, err := s.listen(name, publicListener, adminListener)
	if err != nil {
		return nil, err
	}
	calls.Gateway, calls.Host = at[publicListener], saleHost
	s.sale.entrances[place.Center] = calls.Gateway
	config, err := s.envoyConfig(name, place.Place)
	if err != nil {
		return nil, err
	}
	text, secrets, err := bootstrap.Gateway(bootstrap.GatewayConfig{
		Config: config, Listen: calls.Gateway, Admin: at[adminListener], Secrets: s.path("config", name), Plaintext: true,
	})
	if err != nil {
		return nil, err
	}
	spec := Spec{Name: name, Role: RoleGateway, Place: place.Place, Binary: s.sale.Envoy, envoyAdmin: at[adminListener]}
	return calls, s.addEnvoy(spec, text, secrets)
}

// salePolicy returns the policy of SaleService. It declares the capacity, and the importance of each page for calls through gateways.
func salePolicy() *v1alpha1.ServicePolicy {
	spec := v1alpha1.ServicePolicySpec{
		Service:  SaleService,
		Capacity: &v1alpha1.Capacity{CallsPerInstance: int64(SafeCalls), WarmUp: &metav1.Duration{Duration: WarmUp}},
		Gateway:  &v1alpha1.GatewayRoutes{Hosts: []string{saleHost}, Port: sample.PortName},
	}
	for _, page := range sample.Pages()[1:] {
		spec.Routes = append(spec.Routes, v1alpha1.Route{
			Match:      v1alpha1.RouteMatch{Headers: []v1alpha1.ValueMatch{{Name: sample.PageHeader, Exact: page.Name}}},
			Importance: int32(page.Importance),
		})
	}
	return &v1alpha1.ServicePolicy{ObjectMeta: metav1.ObjectMeta{Name: SaleService}, Spec: spec}
}

// ordersPolicy lets a load test reach orders through gateways, and SaleService through orders.
func ordersPolicy() *v1alpha1.ServicePolicy {
	return &v1alpha1.ServicePolicy{ObjectMeta: metav1.ObjectMeta{Name: "orders"}, Spec: v1alpha1.ServicePolicySpec{
		Service: "orders", Calls: []string{SaleService}, Gateway: &v1alpha1.GatewayRoutes{Hosts: []string{ordersHost}, Port: sample.PortName},
	}}
}

// applyReserving applies a Unitization with keys for load tests. The ids of the sample's users are shorter.
func applyReserving(ctx context.Context, c *client.Client, u *Unitization) error {
	object := u.object()
	object.Spec.ReservedKeys = &v1alpha1.ReservedKeys{Prefix: "99", Length: 12}
	_, err := c.Unitizations().Apply(ctx, object, metav1.ApplyOptions{FieldManager: fieldManager, Force: true})
	return err
}

func (s *Site) declareSale(ctx context.Context) error {
	c, err := s.Client(declareWithin)
	if err != nil {
		return err
	}
	defer c.Close()
	store, options := s.Stores()[0], metav1.ApplyOptions{FieldManager: fieldManager, Force: true}
	store.Spec.Shadow = &v1alpha1.StoreShadow{Database: "journal"}
	return atLevel(ctx, func() error {
		if _, err := c.Stores().Apply(ctx, store, options); err != nil {
			return err
		}
		_, err := c.ServicePolicies().Apply(ctx, ordersPolicy(), options)
		return errors.Join(err, applyReserving(ctx, c, &s.estate.Unitizations[0]), s.DeclareMeasured(ctx, c, nil))
	})
}

// DeclareMeasured applies the policy of SaleService with what a load test has measured, or nil. The safe load stays SafeCalls, which
// leaves a reserve.
func (s *Site) DeclareMeasured(ctx context.Context, c *client.Client, measured *v1alpha1.CapacityMeasurement) error {
	policy := salePolicy()
	policy.Spec.Capacity.Measured = measured
	_, err := c.ServicePolicies().Apply(ctx, policy, metav1.ApplyOptions{FieldManager: fieldManager, Force: true})
	return err
}

// DeclareElastic applies the Center and the Cluster of ElasticPlace, and adds ElasticUnit to the Unitization. It may be called again.
func (s *Site) DeclareElastic(ctx context.Context, c *client.Client) error {
	if err := s.declareCenter(ctx, c, ElasticPlace()); err != nil {
		return err
	}
	return applyReserving(ctx, c, s.sale.withElasticUnit(s.estate.Unitizations[0]))
}

// RemoveElasticUnit applies the Unitization without ElasticUnit. The API refuses that while the unit owns shards.
func (s *Site) RemoveElasticUnit(ctx context.Context, c *client.Client) error {
	return applyReserving(ctx, c, &s.estate.Unitizations[0])
}

// LayElastic adds the relay, the agent and the workload of ElasticPlace to the supervisor. Up starts them. Call it once.
func (s *Site) LayElastic() error {
	for _, lay := range []func(Place, []server.Peer) error{s.layRelays, s.layAgent, s.laySample} {
		if err := lay(ElasticPlace(), s.sale.servers); err != nil {
			return err
		}
	}
	return errors.Join(s.ports.save(), s.locate())
}
