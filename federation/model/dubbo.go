package model

import (
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

const (
	// MaxDubboSettings limits EndpointSlice.dubbo, in bytes.
	MaxDubboSettings = 32 << 10
	// dubboLevel is the level of the estate from which slices have that field.
	dubboLevel = 5
	// dubboProtocol is part of every value, so Trim needn't decode other slices.
	dubboProtocol = "protocol="
)

func validateDubbo(path *field.Path, settings string) field.ErrorList {
	switch {
	case len(settings) > MaxDubboSettings:
		return field.ErrorList{field.TooLong(path, "", MaxDubboSettings)}
	case settings != "" && !strings.Contains(settings, dubboProtocol), strings.ContainsFunc(settings, func(r rune) bool { return r <= ' ' || r > '~' }):
		return field.ErrorList{field.Invalid(path, field.OmitValueType{}, "must be an escaped query of a URL, with the key protocol")}
	}
	return nil
}
