package dev

import (
	_ "embed"
	"errors"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev/sample"
	"pentad.dev/pentad/process"
)

//go:embed plain.yaml
var plainEstate []byte

// PlainEstate can be given instead of a file. It names the built-in estate without units.
const PlainEstate = "plain"

// Limits of an estate on one machine. Each center needs about 300 MB.
const (
	maxCenters   = 9
	maxRelays    = 9
	maxInstances = 9
)

// Estate is the content of an estate file.
type Estate struct {
	TrustDomain string   `json:"trustDomain"`
	Regions     []Region `json:"regions"`
	// Relays is the number of relays in each Full center.
	Relays int `json:"relays"`
	// Services are the services of the sample workload in each Full center.
	Services []Service `json:"services"`
	// Rate is the number of requests a second from each Full center's client to each service. With 0, Config.Traffic determines it.
	Rate float64 `json:"rate,omitempty"`
	// Unitizations divide services among units. All other services are plain.
	Unitizations []Unitization `json:"unitizations,omitempty"`
	// Stores contain the data of units. They are ledgers of the sample workload.
	Stores []Store `json:"stores,omitempty"`
	// Writes is the number of writes a second for each shard, in the whole estate. With 0, Config.Traffic determines it.
	Writes float64 `json:"writes,omitempty"`
}

// Region is a city with its centers.
type Region struct {
	Name    string   `json:"name"`
	Centers []Center `json:"centers"`
}

// Center is a data center. The default Role is Full.
type Center struct {
	Name string              `json:"name"`
	Role v1alpha1.CenterRole `json:"role,omitempty"`
}

// Service is one of the sample's services. Instances is their number in each Full center, or in each cell if the service belongs to
// units.
type Service struct {
	Name      string `json:"name"`
	Instances int    `json:"instances"`
}

// DefaultEstate returns the text of the built-in estate.
func DefaultEstate() string { return string(unitsEstate) }

// ReadEstate reads an estate file. An empty path means the built-in estate, and PlainEstate the built-in one without units. Every
// error is a process.UsageError that names the field, its value and what is allowed.
func ReadEstate(path string) (*Estate, error) {
	estate := &Estate{}
	switch path {
	case "":
		return estate, process.ParseConfig("the built-in estate", unitsEstate, estate)
	case SaleEstate:
		return estate, process.ParseConfig("the built-in estate of a sale", saleEstate, estate)
	case BankEstate:
		return bankEstate(), nil
	case PlainEstate:
		return estate, process.ParseConfig("the built-in plain estate", plainEstate, estate)
	}
	if err := process.LoadConfig(path, estate); err != nil {
		return nil, fmt.Errorf("estate file: %w", err)
	}
	return estate, nil
}

// Validate returns an error for every wrong field. It also sets defaults.
func (e *Estate) Validate() error {
	errs := []error{checkName("trustDomain", e.TrustDomain, validation.IsDNS1123Subdomain)}
	if len(e.Regions) == 0 {
		errs = append(errs, errors.New("regions: must contain at least one"))
	}
	regions, centers, full := map[string]bool{}, map[string]string{}, fullCenters{}
	for i := range e.Regions {
		region := &e.Regions[i]
		field := fmt.Sprintf("regions[%d]", i)
		errs = append(errs, checkName(field+".name", region.Name, validation.IsDNS1123Label))
		if regions[region.Name] {
			errs = append(errs, fmt.Errorf("%s.name: %q occurs twice: region names are unique", field, region.Name))
		}
		regions[region.Name] = true
		if len(region.Centers) == 0 {
			errs = append(errs, fmt.Errorf("%s.centers: must contain at least one", field))
		}
		for j := range region.Centers {
			center := &region.Centers[j]
			field := fmt.Sprintf("%s.centers[%d]", field, j)
			errs = append(errs, checkName(field+".name", center.Name, validation.IsDNS1123Label))
			if where, there := centers[center.Name]; there {
				errs = append(
					errs,
					fmt.Errorf(
						"%s.name: %q is in region %q already: center names are unique in the estate",
						field,
						center.Name,
						where,
					),
				)
			}
			centers[center.Name] = region.Name
			switch center.Role {
			case "":
				center.Role = v1alpha1.CenterFull
				full[center.Name] = true
			case v1alpha1.CenterFull:
				full[center.Name] = true
			case v1alpha1.CenterArbiter:
			default:
				errs = append(
					errs,
					fmt.Errorf("%s.role: %q must be %s or %s", field, center.Role, v1alpha1.CenterFull, v1alpha1.CenterArbiter),
				)
			}
		}
	}
	if len(centers) > maxCenters {
		errs = append(
			errs,
			fmt.Errorf("regions: %d centers are too many for one machine: must be at most %d", len(centers), maxCenters),
		)
	}
	if len(centers) > 0 && len(full) == 0 {
		errs = append(errs, fmt.Errorf("regions: no center is %s: at least one must run workloads", v1alpha1.CenterFull))
	}
	if e.Relays < 1 || e.Relays > maxRelays {
		errs = append(errs, fmt.Errorf("relays: %d must be between 1 and %d", e.Relays, maxRelays))
	}
	return errors.Join(append(errs, e.validateServices(), e.validateUnits(full))...)
}

func (e *Estate) validateServices() error {
	var errs []error
	if len(e.Services) == 0 {
		errs = append(errs, errors.New("services: must contain at least one"))
	}
	seen := map[string]bool{}
	for i, s := range e.Services {
		field := fmt.Sprintf("services[%d]", i)
		known := false
		for _, name := range sample.ServiceNames() {
			known = known || name == s.Name
		}
		if !known {
			errs = append(
				errs,
				fmt.Errorf("%s.name: %q must be a sample service: %s", field, s.Name, strings.Join(sample.ServiceNames(), ", ")),
			)
		}
		if seen[s.Name] {
			errs = append(errs, fmt.Errorf("%s.name: %q occurs twice", field, s.Name))
		}
		seen[s.Name] = true
		if s.Instances < 1 || s.Instances > maxInstances {
			errs = append(errs, fmt.Errorf("%s.instances: %d must be between 1 and %d", field, s.Instances, maxInstances))
		}
	}
	if e.Rate < 0 || e.Rate > 1000 {
		errs = append(
			errs,
			fmt.Errorf("rate: %g must be between 0 (automatic) and 1000 requests a second", e.Rate),
		)
	}
	return errors.Join(errs...)
}

func checkName(field, value string, check func(string) []string) error {
	if wrong := check(value); len(wrong) > 0 {
		return fmt.Errorf("%s: %q is not a valid name: %s", field, value, wrong[0])
	}
	return nil
}

// Place is a center with its region.
type Place struct {
	process.Place
	Role v1alpha1.CenterRole
}

// Full reports whether the center runs workloads.
func (p Place) Full() bool { return p.Role == v1alpha1.CenterFull }

// Cluster returns the name of the center's only cluster.
func (p Place) Cluster() string { return p.Center + "-vm" }

// Places returns all centers, in the order of the file.
func (e *Estate) Places() []Place {
	var places []Place
	for _, region := range e.Regions {
		for _, center := range region.Centers {
			places = append(places, Place{Place: process.Place{Region: region.Name, Center: center.Name}, Role: center.Role})
		}
	}
	return places
}
