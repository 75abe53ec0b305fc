package dubbo

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/federation/model/modelpb"
)

// MaxURL bounds a provider's URL, in bytes.
const MaxURL = 64 << 10

const (
	// labelPrefix begins the parameters that hold the metadata of an exported instance. Without it, a label such as version, timeout or mock
	// would change how consumers call.
	labelPrefix = "pentad-label."
	// unhealthyKey tells UNHEALTHY from DRAINING. Dubbo has only enabled=false for both.
	unhealthyKey = "pentad-unhealthy"
	// defaultWeight is the weight that Dubbo's consumers give a provider without one.
	defaultWeight = 100
	// maxParameters bounds the memory for a URL that is too long. A shorter URL has fewer parameters.
	maxParameters = MaxURL / 2
)

// Provider is the content of a provider's URL.
type Provider struct {
	Name     Name
	Protocol string
	// Static says that the provider doesn't renew its entry: the URL has dynamic=false.
	Static bool
	// Started is the provider's start in milliseconds since 1970, or 0.
	Started int64
	// Instance has the URL's parameters as metadata, without secrets. If Pentad wrote the URL, it has the metadata that Pentad wrote.
	Instance registry.Instance
}

// ParseProvider reads protocol://host:port/path?key=value&key=value. Its errors don't repeat the URL, which may hold a password or a token.
// With an error, the Provider has the name if the URL gives one.
func ParseProvider(text string) (Provider, error) {
	base, query, _ := strings.Cut(text, "?")
	protocol, rest, ok := strings.Cut(base, "://")
	if !ok || protocol == "" {
		return Provider{}, errors.New("the entry is not a provider's URL, such as dubbo://10.0.0.1:20880/com.example.Orders")
	}
	address, path, _ := strings.Cut(rest, "/")
	params := make(parameters, min(strings.Count(query, "&")+1, maxParameters))
	for pair := range strings.SplitSeq(query, "&") {
		if key, value, _ := strings.Cut(pair, "="); key != "" && len(params) < maxParameters {
			params[key] = value
		}
	}
	p := Provider{
		Name:     params.name(path),
		Protocol: protocol,
		Static:   !params.flag("dynamic", true),
	}
	if name, err := ParseName(p.Name.String()); err != nil || name != p.Name {
		return Provider{}, fmt.Errorf("group, interface and version of the provider make the ambiguous name %.300q", p.Name)
	}
	if len(text) > MaxURL {
		return p, fmt.Errorf("the provider's URL has %d bytes, but at most %d are allowed", len(text), MaxURL)
	}
	host, portText, err := net.SplitHostPort(address[strings.LastIndexByte(address, '@')+1:])
	port, portErr := strconv.Atoi(portText)
	if err != nil || portErr != nil {
		return p, errors.New("the provider's URL has no address of the form host:port")
	}
	p.Started, _ = strconv.ParseInt(params["timestamp"], 10, 64)
	p.Instance = registry.Instance{Host: host, Port: port, Origin: registry.ParseOrigin(unescape(params[registry.OriginKey]))}
	if err := params.setStateAndWeight(&p.Instance); err != nil {
		return p, err
	}
	p.Instance.ID = net.JoinHostPort(host, strconv.Itoa(port))
	if origin := p.Instance.Origin; len(origin) > 0 {
		p.Instance.ID += "@" + origin[len(origin)-1] // another program may have registered the same address
	}
	if login, _, ok := strings.Cut(address, "@"); ok {
		params["password"] = login
	}
	p.Instance.Dubbo = params.takeSettings(p.Name, protocol, path)
	if p.Instance.Metadata = params; len(p.Instance.Origin) > 0 {
		p.Instance.Metadata = params.labels()
	}
	delete(p.Instance.Metadata, registry.OriginKey)
	return p, nil
}

// FormatProvider returns the URL with which consumers find an entry. The URL is static, so the entry needs no renewal (rule 21).
func FormatProvider(protocol string, entry registry.Entry) (string, error) {
	name, err := ParseName(entry.Service)
	if err != nil {
		return "", err
	}
	if !plain(entry.Service) || !plain(entry.Host) || strings.ContainsAny(entry.Host, "/[]") {
		return "", fmt.Errorf("a URL of Dubbo can't hold the name %.300q with the host %.100q: map the service to another name in spec.names.exceptions",
			entry.Service, entry.Host)
	}
	params, err := parametersOf(protocol, name, entry.Instance)
	if err != nil {
		return "", err
	}
	if len(entry.Origin) > 0 {
		params[registry.OriginKey] = url.QueryEscape(entry.Origin.String())
	}
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(params)) {
		switch value := params[key]; {
		case strings.ContainsAny(value, "&#"), strings.ContainsFunc(value, unicode.IsControl), key == pathKey && !plain(value):
			return "", fmt.Errorf("a URL of Dubbo can't hold the value of the provider's %.100q: remove special characters such as & and # from it", key)
		case key != protocolKey && key != pathKey:
			pairs = append(pairs, key+"="+value)
		}
	}
	text := protocol + "://" + net.JoinHostPort(entry.Host, strconv.Itoa(entry.Port)) + "/" + params[pathKey] + "?" + strings.Join(pairs, "&")
	if len(text) > MaxURL {
		return "", fmt.Errorf("the URL for %s would have %d bytes, but at most %d are allowed: give the instance fewer labels", entry.Service, len(text), MaxURL)
	}
	return text, nil
}

// parametersOf returns all that consumers need to know about an entry, apart from its address.
func parametersOf(protocol string, name Name, entry registry.Instance) (parameters, error) {
	params, err := copySettings(entry.Dubbo, protocol, name)
	if err != nil {
		return nil, err
	}
	maps.Copy(params, parameters{
		"category": "providers", "side": "provider", "dynamic": "false",
		"interface": name.Interface, "group": name.Group, "version": name.Version,
	})
	maps.DeleteFunc(params, func(_, value string) bool { return value == "" })
	if entry.Weight > 0 {
		params["weight"] = strconv.FormatUint(uint64(min(entry.Weight, 1<<31-1)), 10) // Java's int
	}
	if entry.State != modelpb.EndpointState_ENDPOINT_STATE_READY {
		params["enabled"] = "false"
	}
	if entry.State == modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY {
		params[unhealthyKey] = "true"
	}
	for key, value := range entry.Metadata {
		params[labelPrefix+url.QueryEscape(key)] = url.QueryEscape(value)
	}
	return params, nil
}

// Stored returns an entry as a reader of its URL finds it.
func Stored(protocol string, entry registry.Entry) (registry.Entry, error) {
	text, err := FormatProvider(protocol, entry)
	if err != nil {
		return registry.Entry{}, err
	}
	p, err := ParseProvider(text)
	return registry.Entry{Service: entry.Service, Instance: p.Instance}, err
}

// parameters are the parameters of a URL, or the metadata of an application's instance.
type parameters map[string]string

// get returns a parameter. Before Dubbo 2.7, the settings for all services of a provider have the prefix "default.".
func (p parameters) get(key string) string {
	if value := p[key]; value != "" {
		return value
	}
	return p["default."+key]
}

func (p parameters) name(path string) Name {
	return Name{Group: p.get("group"), Interface: cmp.Or(p["interface"], path), Version: p.get("version")}
}

func (p parameters) flag(key string, otherwise bool) bool {
	if value := p.get(key); value != "" {
		return strings.EqualFold(value, "true")
	}
	return otherwise
}

func (p parameters) setStateAndWeight(instance *registry.Instance) error {
	switch {
	case p[unhealthyKey] == "true":
		instance.State = modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY
	case !p.flag("enabled", true), p.flag("disabled", false):
		instance.State = modelpb.EndpointState_ENDPOINT_STATE_DRAINING
	}
	if weight := p.get("weight"); weight != "" {
		return instance.SetWeight(weight)
	}
	instance.Weight = defaultWeight
	return nil
}

// labels returns the metadata that Pentad wrote, or nil.
func (p parameters) labels() (labels map[string]string) {
	for key, value := range p {
		if label, ok := strings.CutPrefix(key, labelPrefix); ok {
			if labels == nil {
				labels = map[string]string{}
			}
			labels[unescape(label)] = unescape(value)
		}
	}
	return labels
}

func unescape(text string) string {
	if decoded, err := url.QueryUnescape(text); err == nil {
		return decoded
	}
	return text
}
