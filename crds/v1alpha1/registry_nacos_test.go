package v1alpha1

import (
	"testing"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

func TestWrongSettingsOfNacosAndEurekaAreRefused(t *testing.T) {
	spec, path := &RegistrySpec{Addresses: []string{"registry.example:8848"}}, field.NewPath("s")
	for _, c := range []struct {
		settings interface {
			validate(*field.Path, *RegistrySpec) field.ErrorList
		}
		wrong string
	}{
		{(*NacosRegistry)(nil), ""},
		{&NacosRegistry{Namespace: "9f1c-prod_1", Group: "a.b:c", ContextPath: "/", GRPCPortOffset: -1}, ""},
		{&NacosRegistry{Namespace: "my shop"}, "s.namespace"},
		{&NacosRegistry{Group: "a@@b"}, "s.group"},
		{&NacosRegistry{ContextPath: "nacos"}, "s.contextPath"},
		{&NacosRegistry{GRPCPortOffset: 60000}, "s.grpcPortOffset"},
		{&NacosRegistry{Persistent: true}, "s.persistent"},
		{(*EurekaRegistry)(nil), ""},
		{&EurekaRegistry{Path: "/eureka/v2/"}, ""},
		{&EurekaRegistry{Path: "/eureka/../admin"}, "s.path"},
		{&EurekaRegistry{Path: "/eureka?x="}, "s.path"},
		{&EurekaRegistry{PollSeconds: 61}, "s.pollSeconds"},
	} {
		errs, got := c.settings.validate(path, spec), ""
		for _, err := range errs {
			got += err.Field
		}
		if got != c.wrong {
			t.Errorf("%+v: got %v, want an error only for %q", c.settings, errs, c.wrong)
		}
	}
}
