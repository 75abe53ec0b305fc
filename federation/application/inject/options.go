package inject

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	kjson "sigs.k8s.io/json"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/podconfig"
)

// The annotations that change what is injected. They count on the workload, and on its pod template.
const (
	// StorePort has the local port of the unit's Store, and after commas those of its additional Stores.
	StorePort = "pentad.dev/store-port"
	// Port has the name or number of the container port that gets the guard, or "none".
	Port = "pentad.dev/port"
	// Service names the Service under which the Unitization lists the workload.
	Service = "pentad.dev/service"
	// Container names the container whose command is wrapped.
	Container = "pentad.dev/container"
	// Envoy is "calls" or "access".
	Envoy = "pentad.dev/envoy"
	// SidecarImage and EnvoyImage replace the images of the Estate.
	SidecarImage, EnvoyImage = "pentad.dev/sidecar-image", "pentad.dev/envoy-image"
	// SidecarResources and EnvoyResources replace the field resources of those containers, as JSON.
	SidecarResources, EnvoyResources = "pentad.dev/sidecar-resources", "pentad.dev/envoy-resources"
)

const (
	noPort = "none"
	// defaultStorePort is the one that pentad setup uses on machines.
	defaultStorePort = 15432
	// maxAnnotation limits the value of an annotation, in bytes.
	maxAnnotation = 512

	defaultSidecarResources = `{"requests": {"cpu": "50m", "memory": "64Mi"}, "limits": {"memory": "512Mi"}}`
	defaultEnvoyResources   = `{"requests": {"cpu": "50m", "memory": "64Mi"}, "limits": {"memory": "512Mi"}}`
)

var (
	imageForm = regexp.MustCompile(`^[!-~]+$`)
	// quantityForm has no exponent, which can make the parser of quantities very slow.
	quantityForm = regexp.MustCompile(`^[0-9]{1,15}(\.[0-9]{1,9})?(m|k|[MGT]|[KMGT]i)?$`)
)

// options are the annotations of a workload, with their defaults.
type options struct {
	port, service, container, envoy  string
	sidecarImage, envoyImage         string
	sidecarResources, envoyResources map[string]any
	stores                           []podconfig.Store
}

func readOptions(w Workload, site Site) (o options, err error) {
	var errs []error
	get := func(key, otherwise string) string {
		value, err := annotation(w, key, otherwise)
		errs = append(errs, err)
		return value
	}

	o.port, o.service, o.container, o.envoy = get(Port, ""), get(Service, ""), get(Container, ""), get(Envoy, "")
	o.sidecarImage, o.envoyImage = get(SidecarImage, site.SidecarImage), get(EnvoyImage, site.EnvoyImage)
	ports := get(StorePort, strconv.Itoa(defaultStorePort))
	forSidecar, forEnvoy := get(SidecarResources, defaultSidecarResources), get(EnvoyResources, defaultEnvoyResources)
	if err := errors.Join(errs...); err != nil {
		return o, err
	}

	errs = []error{checkImage(o.sidecarImage, SidecarImage, "sidecarImage")}
	if o.envoy != "" {
		errs = append(errs, checkImage(o.envoyImage, EnvoyImage, "envoyImage"))
	}
	if !slices.Contains([]string{"", podconfig.EnvoyCalls, podconfig.EnvoyAccess}, o.envoy) {
		errs = append(errs, fmt.Errorf(`the annotation %s is %q, but must be "calls" or "access"`, Envoy, o.envoy))
	}
	if o.service != "" && len(validation.IsDNS1123Label(o.service)) > 0 {
		errs = append(errs, fmt.Errorf("the annotation %s is %q, but must be the name of a Service, without its namespace", Service, o.service))
	}

	o.stores, err = storesAt(ports, w.Stores)
	errs = append(errs, err)
	o.sidecarResources, err = readResources(SidecarResources, forSidecar)
	errs = append(errs, err)
	o.envoyResources, err = readResources(EnvoyResources, forEnvoy)
	return o, errors.Join(append(errs, err)...)
}

// annotation returns the value of an annotation on a workload or its pod template.
func annotation(w Workload, key, otherwise string) (found string, _ error) {
	for _, holder := range []map[string]any{w.Object.Object, w.Templates[0]} {
		value, _, _ := unstructured.NestedFieldNoCopy(holder, "metadata", "annotations", key)
		switch text, _ := value.(string); {
		case value == nil:
		case text == "" || len(text) > maxAnnotation:
			return "", fmt.Errorf("the annotation %s is %.64q, but must be a text of 1 to %d bytes, in quotes",
				key, fmt.Sprint(value), maxAnnotation)
		case found != "" && found != text:
			return "", fmt.Errorf("the annotation %s differs between the object and its pod template; remove one of them", key)
		default:
			found = text
		}
	}

	if found == "" {
		return otherwise, nil
	}
	return found, nil
}

func checkImage(image, key, field string) error {
	switch {
	case image == "":
		return fmt.Errorf("the image to inject is missing; set spec.workloads.%s of the Estate, or the annotation %s", field, key)
	case !imageForm.MatchString(image):
		return fmt.Errorf("the annotation %s is %q, but must be the name of an image, as in registry.example/pentad:1.0.0", key, image)
	}
	return nil
}

// storesAt gives ports to stores by their order, because their names differ between units. A store without a port follows the one before.
func storesAt(list string, names []string) (stores []podconfig.Store, _ error) {
	wrong := fmt.Errorf(`the annotation %s is %q, but must have a different port from 1024 to 65535 for each store, `+
		`as in "5432" or "5432,6379"`, StorePort, list)

	var ports []int32
	for text := range strings.SplitSeq(list, ",") {
		port, err := strconv.ParseUint(strings.TrimSpace(text), 10, 16)
		if err != nil || len(ports) > v1alpha1.MaxAdditionalStores {
			return nil, wrong
		}
		ports = append(ports, int32(port))
	}
	for len(ports) < len(names) {
		ports = append(ports, ports[len(ports)-1]+1)
	}

	for i, port := range ports {
		if port < 1024 || port > 65535 || slices.Contains(ports[:i], port) {
			return nil, wrong
		}
		if i < len(names) {
			stores = append(stores, podconfig.Store{Name: names[i], Port: port})
		}
	}
	return stores, nil
}

func readResources(key, text string) (map[string]any, error) {
	wrong := fmt.Errorf("the annotation %s is %.100q, but must be JSON such as %s", key, text, defaultSidecarResources)

	var declared map[string]map[string]string
	if twice, err := kjson.UnmarshalStrict([]byte(text), &declared); err != nil || len(twice) > 0 || declared == nil {
		return nil, wrong
	}

	resources := map[string]any{}
	for field, amounts := range declared {
		if field != "requests" && field != "limits" {
			return nil, wrong
		}

		copied := map[string]any{}
		for name, amount := range amounts {
			if !slices.Contains([]string{"cpu", "memory", "ephemeral-storage"}, name) || !quantityForm.MatchString(amount) {
				return nil, wrong
			}
			copied[name] = amount
		}
		resources[field] = copied
	}
	return resources, nil
}
