package model

import (
	"net/netip"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/federation/model/modelpb"
)

// IsLabelValue reports whether Kubernetes takes a text for the value of a label. An endpoint's zone must be one.
func IsLabelValue(text string) bool {
	return text == "" || labelName(text)
}

// labelName reports whether a text is valid as the value of a label, and as its key after the prefix.
func labelName(text string) bool {
	for i, c := range []byte(text) {
		alphanumeric := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
		if !alphanumeric && (i == 0 || i == len(text)-1 || c != '-' && c != '_' && c != '.') {
			return false
		}
	}
	return text != "" && len(text) <= validation.LabelValueMaxLength
}

// plainLabels reports whether the labels of an endpoint are valid, and have no long prefixes.
func plainLabels(labels map[string]string) bool {
	size := 0
	for key, value := range labels {
		size += len(key) + len(value)
		if prefix, name, ok := strings.Cut(key, "/"); ok && dnsLabels(prefix) > 0 {
			key = name
		}
		if !labelName(key) || !IsLabelValue(value) {
			return false
		}
	}
	return size <= MaxEndpointLabels
}

// plain reports whether an endpoint at a parsed address is valid and as simple as most are. It is some ten times as fast as
// validateEndpoint, which decides on all others and says what is wrong with them.
func plain(e *modelpb.Endpoint, at netip.Addr, ports int) bool {
	var spelled [64]byte
	d := e.GetDetails()
	return at.Zone() == "" && !at.IsUnspecified() && !at.IsMulticast() && !at.Is4In6() && string(at.AppendTo(spelled[:0])) == e.GetAddress() &&
		len(e.GetPorts()) == ports && !slices.ContainsFunc(e.GetPorts(), func(port uint32) bool { return port < 1 || port > 1<<16-1 }) &&
		modelpb.EndpointState_name[int32(e.GetState())] != "" && e.GetWeight() <= MaxWeight &&
		(d.GetHostname() == "" || dnsLabels(d.GetHostname()) == 1) && (d.GetNode() == "" || dnsLabels(d.GetNode()) > 0) &&
		IsLabelValue(d.GetZone()) && plainLabels(d.GetLabels())
}

// dnsLabels returns of how many DNS labels a text of at most 63 bytes consists. It is 0 if the text is longer or no domain name.
func dnsLabels(text string) int {
	if len(text) > validation.DNS1123LabelMaxLength {
		return 0
	}
	labels, before := 1, byte('.')
	for _, c := range []byte(text) {
		switch {
		case 'a' <= c && c <= 'z' || '0' <= c && c <= '9' || c == '-' && before != '.':
		case c == '.' && before != '.' && before != '-':
			labels++
		default:
			return 0
		}
		before = c
	}
	if before == '.' || before == '-' {
		return 0
	}
	return labels
}
