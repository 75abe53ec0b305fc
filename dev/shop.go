package dev

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
)

// What browsers and operators know about the shop.
const (
	// ShopUnitization divides the shop's users among ShopShards shards, by the last digit of their key.
	ShopUnitization = "shoppers"
	ShopShards      = 10
	// ShopHost is the public host. The key is in ShopHeader or in ShopCookie.
	ShopHost   = "shop.pentad.test"
	ShopHeader = "x-user-id"
	ShopCookie = "uid"
	// ShopRead is a declared read. ShopWrite writes once. ShopSlowWrite writes again and again until its deadline. Writes need the
	// parameter id.
	ShopRead      = "/carts/health"
	ShopWrite     = "/carts/add"
	ShopSlowWrite = "/carts/slowly"
)

// ShopService is the name of the service in Python.
const ShopService = "carts"

const (
	shopPort = "http"
	// The first unit has the lower half of the shards, and a standby cell. The second has the upper half.
	movingUnit, stayingUnit = "wz01", "wz02"
)

// ShopConfig adds the shop to an estate: a service in Python, each instance behind an Envoy and the guard of a sidecar, and gateways
// in two regions. The estate needs Full centers in two regions.
//
// The shop has a Unitization of its own, with three cells, because each cell costs three processes. Its units have no store, whose
// fence would hide a failure of the guards.
type ShopConfig struct {
	// Envoy and Python are executables.
	Envoy, Python string
	// Overrun plants a fault, for drills: slow handlers write for this long after their deadline.
	Overrun time.Duration
}

// Shop says where the parts of the shop are.
type Shop struct {
	// Home is the cell of the lower half of the shards at the baseline, in the first region. Standby is their other cell, in the next
	// region. Other is the only cell of the upper half, outside the first region.
	Home, Standby, Other ShopCell
	// Gateways are in the regions of Home and Standby, in this order.
	Gateways [2]Gateway
	// CA is the file that verifies the gateways' certificate.
	CA string
	// Journal is the file to which all cells append their writes, as one JSON object in each line.
	Journal string

	declared bool
}

// ShopCell is a cell with one instance of the shop's service.
type ShopCell struct {
	process.Place
	Name, Unit string
	// Sidecar is the name of the process with the guard.
	Sidecar string
	// Address is where the instance's Envoy takes requests.
	Address string
	// link is the address in the registry. See links.
	link string
}

// Gateway is a public gateway.
type Gateway struct {
	process.Place
	Name, Address string
	// source is the IP address from which it connects. See links.
	source string
}

// Shop returns nil if the estate has no shop.
func (s *Site) Shop() *Shop { return s.shop }

func (s *Shop) cells() []*ShopCell { return []*ShopCell{&s.Home, &s.Standby, &s.Other} }

// Baseline returns the cell that owns a shard at the baseline.
func (s *Shop) Baseline(shard int) ShopCell {
	if shard < ShopShards/2 {
		return s.Home
	}
	return s.Other
}

// ShopOverride returns a key that an override assigns to a shard. Its last digit is a shard of the other unit.
func ShopOverride(shard int) string { return strconv.Itoa(7000 + OtherUnitsShard(shard)) }

// OtherUnitsShard returns a shard of the shop's unit that does not own this one.
func OtherUnitsShard(shard int) int { return (shard + ShopShards/2) % ShopShards }

// placeShop chooses the centers of the cells and gateways.
func placeShop(e *Estate) (*Shop, error) {
	for _, u := range e.Unitizations {
		if u.Name == ShopUnitization || slices.ContainsFunc(u.Units, func(u Unit) bool { return u.Name == movingUnit || u.Name == stayingUnit }) {
			return nil, process.Usagef("estate: unitizations: %q: the service behind gateways uses the names %s, %s and %s: choose others",
				u.Name, ShopUnitization, movingUnit, stayingUnit)
		}
	}
	var regions [][]process.Place
	for _, p := range e.Places() {
		switch last := len(regions) - 1; {
		case !p.Full():
		case last >= 0 && regions[last][0].Region == p.Region:
			regions[last] = append(regions[last], p.Place)
		default:
			regions = append(regions, []process.Place{p.Place})
		}
	}
	if len(regions) < 2 {
		return nil, process.Usagef("estate: regions: Full centers are in %d region: the service behind gateways needs them in 2", len(regions))
	}
	cell := func(unit string, place process.Place) ShopCell {
		return ShopCell{Place: place, Name: Unit{Name: unit}.cell(place.Center), Unit: unit}
	}
	shop := &Shop{
		Home: cell(movingUnit, regions[0][0]), Standby: cell(movingUnit, regions[1][0]), Other: cell(stayingUnit, regions[len(regions)-1][0]),
	}
	for i := range shop.Gateways {
		place := regions[i][len(regions[i])-1]
		shop.Gateways[i] = Gateway{Place: place, Name: "gateway-" + place.Center, source: gatewaySource(i)}
	}
	return shop, nil
}

// unitization returns the shop's Unitization.
func (s *Shop) unitization() *v1alpha1.Unitization {
	spec := v1alpha1.UnitizationSpec{
		Shards: ShopShards, Isolation: v1alpha1.IsolationStop, Guard: true,
		Key:        &v1alpha1.ShardingKey{Header: ShopHeader, Function: v1alpha1.KeyLastDigits},
		KeySources: []v1alpha1.KeySource{{Cookie: ShopCookie}},
		Services:   []v1alpha1.ServiceBinding{{Name: ShopService, Reads: []string{"GET " + ShopRead}}},
		Units: []v1alpha1.Unit{{
			Name: movingUnit, Shards: []v1alpha1.ShardRange{{From: 0, To: ShopShards/2 - 1}},
			Cells: []v1alpha1.Cell{{Center: s.Home.Center}, {Center: s.Standby.Center, Standby: true}},
		}, {
			Name: stayingUnit, Shards: []v1alpha1.ShardRange{{From: ShopShards / 2, To: ShopShards - 1}},
			Cells: []v1alpha1.Cell{{Center: s.Other.Center}},
		}},
	}
	for shard := range ShopShards {
		spec.Overrides = append(spec.Overrides, v1alpha1.KeyOverride{Key: ShopOverride(shard), Shard: int32(shard)})
	}
	return &v1alpha1.Unitization{ObjectMeta: metav1.ObjectMeta{Name: ShopUnitization}, Spec: spec}
}

// declareShop applies the shop's Unitization, and the policy that opens it to gateways.
func (s *Site) declareShop(ctx context.Context) error {
	c, err := s.Client(declareWithin)
	if err != nil {
		return err
	}
	defer c.Close()
	options := metav1.ApplyOptions{FieldManager: fieldManager, Force: true}
	policy := &v1alpha1.ServicePolicy{ObjectMeta: metav1.ObjectMeta{Name: ShopService}, Spec: v1alpha1.ServicePolicySpec{
		Service: ShopService, Gateway: &v1alpha1.GatewayRoutes{Hosts: []string{ShopHost}, Paths: []string{"/carts"}, Port: shopPort},
	}}
	return atLevel(ctx, func() error {
		if _, err := c.Unitizations().Apply(ctx, s.shop.unitization(), options); err != nil {
			return err
		}
		_, err := c.ServicePolicies().Apply(ctx, policy, options)
		return err
	})
}

// gatewaySource returns the IP address from which a gateway connects.
func gatewaySource(index int) string { return fmt.Sprintf("127.0.0.%d", 2+index) }

// CheckShopAddresses returns an error if this machine lacks a loopback address of the shop's gateways. Linux has all of 127.0.0.0/8,
// but macOS starts with only 127.0.0.1.
func CheckShopAddresses() error {
	if system.Linux {
		return nil
	}

	var missing []error
	for i := range len(Shop{}.Gateways) {
		source := gatewaySource(i)
		listener, err := net.Listen("tcp", net.JoinHostPort(source, "0"))
		if err != nil {
			missing = append(missing, fmt.Errorf("this machine lacks the address %s: run `sudo ifconfig lo0 alias %[1]s`", source))
			continue
		}
		_ = listener.Close()
	}
	return errors.Join(missing...)
}
