package v1alpha1

import (
	"cmp"
	"regexp"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// ZooKeeperLayout says which nodes of ZooKeeper are the instances.
//
// +enum
type ZooKeeperLayout string

const (
	// ZooKeeperDubboInterfaces has a service for each interface, group and version. Dubbo 2 registers in this way, and by default Dubbo 3 does too.
	ZooKeeperDubboInterfaces ZooKeeperLayout = "DubboInterfaces"
	// ZooKeeperDubboApplications has a service for each application of Dubbo 3. Its interfaces are aliases. It can only be imported.
	ZooKeeperDubboApplications ZooKeeperLayout = "DubboApplications"
	// ZooKeeperSpringCloud has a service for each application of Spring Cloud ZooKeeper, or of Curator's service discovery.
	ZooKeeperSpringCloud ZooKeeperLayout = "SpringCloud"
)

const (
	defaultDubboRoot     = "/dubbo"
	defaultDubboProtocol = "dubbo"
)

// ZooKeeperRegistry has the settings of a Registry of the type ZooKeeper.
type ZooKeeperRegistry struct {
	// layout says which nodes are the instances. The default is DubboInterfaces.
	// +optional
	Layout ZooKeeperLayout `json:"layout,omitempty"`
	// dubboRoot is the node with Dubbo's interfaces, and with their mapping to applications. Dubbo calls it the group of the registry. The
	// default is /dubbo.
	// +optional
	DubboRoot string `json:"dubboRoot,omitempty"`
	// servicesRoot is the node with the applications of Dubbo or Spring Cloud. The default is /services.
	// +optional
	ServicesRoot string `json:"servicesRoot,omitempty"`
	// protocol is the protocol of the Dubbo providers that are imported and exported, such as tri. The default is dubbo.
	// +optional
	Protocol string `json:"protocol,omitempty"`
}

// IsDubbo reports whether the registry has one of Dubbo's layouts. The receiver may be nil.
func (r *ZooKeeperRegistry) IsDubbo() bool { return r == nil || r.Layout != ZooKeeperSpringCloud }

// WithDefaults returns a copy in which every setting has a value. The receiver may be nil.
func (r *ZooKeeperRegistry) WithDefaults() ZooKeeperRegistry {
	r = cmp.Or(r, &ZooKeeperRegistry{})
	return ZooKeeperRegistry{
		Layout:       cmp.Or(r.Layout, ZooKeeperDubboInterfaces),
		DubboRoot:    cmp.Or(r.DubboRoot, defaultDubboRoot),
		ServicesRoot: cmp.Or(r.ServicesRoot, "/services"),
		Protocol:     cmp.Or(r.Protocol, defaultDubboProtocol),
	}
}

// validate returns an error for each wrong field. The receiver is nil if the spec has no such section.
func (r *ZooKeeperRegistry) validate(path *field.Path, spec *RegistrySpec) field.ErrorList {
	if r == nil {
		return nil
	}
	full := r.WithDefaults()
	errs := validateEnum(path.Child("layout"), full.Layout, ZooKeeperDubboInterfaces, ZooKeeperDubboApplications, ZooKeeperSpringCloud)
	errs = append(errs, validateRootPath(path.Child("dubboRoot"), full.DubboRoot)...)
	errs = append(errs, validateRootPath(path.Child("servicesRoot"), full.ServicesRoot)...)
	errs = append(errs, validateLabel(path.Child("protocol"), full.Protocol, "tri")...)
	unused := func(name, value string) {
		if value != "" {
			errs = append(errs, field.Invalid(path.Child(name), value, "the layout "+string(full.Layout)+" doesn't use this field: remove it"))
		}
	}
	switch full.Layout {
	case ZooKeeperDubboInterfaces:
		unused("servicesRoot", r.ServicesRoot)
	case ZooKeeperSpringCloud:
		unused("dubboRoot", r.DubboRoot)
		unused("protocol", r.Protocol)
	case ZooKeeperDubboApplications:
		if spec.Export != nil {
			errs = append(errs, field.Forbidden(field.NewPath("spec", "export"),
				"Dubbo ignores an application's instance without the revision of its metadata, and Pentad doesn't know that revision: "+
					"export with the layout DubboInterfaces, which Dubbo 3 also reads"))
		}
	}
	return errs
}

var rootPath = regexp.MustCompile(`^(/[\w-][\w.-]*)+$`)

const maxRootPath = 256

func validateRootPath(path *field.Path, root string) field.ErrorList {
	switch {
	case len(root) > maxRootPath:
		return field.ErrorList{field.TooLong(path, root, maxRootPath)}
	case !rootPath.MatchString(root):
		return field.ErrorList{field.Invalid(path, root, `must be a path of letters, digits, '.', '_' and '-' without a slash at its end, as in "/dubbo"`)}
	}
	return nil
}
