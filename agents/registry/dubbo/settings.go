package dubbo

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"pentad.dev/pentad/federation/model"
)

// A provider's settings are its protocol, its path and its parameters, in the form of a URL's query. A consumer uses each parameter that it
// doesn't set itself (ServiceAddressURL in Dubbo 3), and extensions add their own. So unknown parameters are settings too.
const (
	protocolKey = "protocol"
	pathKey     = "path"
	// secretsKey lists the names of the secrets that the settings lack, and sizeKey replaces settings that are too long.
	secretsKey = "pentad-secrets"
	sizeKey    = "pentad-size"
)

// isSetting reports whether an export copies a parameter. The others describe a process, or the export writes them itself.
func isSetting(key string) bool {
	switch strings.TrimPrefix(key, "default.") {
	case "interface", "group", "version", "category", "side", "dynamic", "enabled", "disabled", "weight", "pid", "bind.ip", "bind.port":
		return false
	}
	return !strings.HasPrefix(key, "pentad-") && !strings.HasPrefix(key, "preserved.")
}

var secretEndings = []string{
	"token", "password", "passwd", "secret", "secretkey", "accesskey", "accesskeyid", "apikey", "privatekey", "credential", "credentials", "authorization",
}

// isSecret judges a parameter by the end of its name, because the name may begin with a method, as in resetPassword.timeout.
func isSecret(key, value string) bool {
	key = strings.Map(func(r rune) rune {
		if r == '.' || r == '-' || r == '_' {
			return -1
		}
		return r
	}, strings.ToLower(key))
	// These values turn a token off (ConfigUtils.isEmpty).
	return slices.ContainsFunc(secretEndings, func(end string) bool { return strings.HasSuffix(key, end) }) &&
		!slices.Contains([]string{"", "false", "0", "null", "n/a"}, strings.ToLower(value))
}

// takeSettings returns a provider's settings. It deletes the secrets from p, because every agent and relay can read the catalog.
func (p parameters) takeSettings(name Name, protocol, path string) string {
	settings := make(url.Values, len(p))
	var secrets []string
	for key, value := range p {
		switch {
		case !isSetting(key):
		case isSecret(key, value):
			secrets = append(secrets, key)
			delete(p, key)
		default:
			settings.Set(key, value)
		}
	}
	if p.get("warmup") == "" {
		settings.Del("timestamp") // it differs for each provider, so each would need its own record
	}
	slices.Sort(secrets)
	for key, value := range map[string]string{
		protocolKey: protocol, pathKey: cmp.Or(path, name.Interface), "group": name.Group, "version": name.Version, secretsKey: strings.Join(secrets, ", "),
	} {
		if value != "" {
			settings.Set(key, value)
		}
	}
	text := settings.Encode()
	if len(text) > model.MaxDubboSettings {
		return fmt.Sprintf("%s=%d&%s=%s", sizeKey, len(text), protocolKey, url.QueryEscape(fmt.Sprintf("%.40s", protocol)))
	}
	return text
}

// Protocol returns the protocol in the settings of registry.Instance.Dubbo. It is empty without settings.
func Protocol(settings string) string {
	values, _ := url.ParseQuery(settings)
	return values.Get(protocolKey)
}

// copySettings returns the parameters with which consumers call an exported provider as they call the original, or says why there are none.
// The settings come from another cluster, so it checks them again.
func copySettings(text, protocol string, name Name) (parameters, error) {
	params := parameters{protocolKey: protocol, pathKey: name.Interface}
	if text == "" {
		return params, nil
	}
	settings, err := url.ParseQuery(text)
	served := Name{Group: settings.Get("group"), Interface: name.Interface, Version: settings.Get("version")}
	switch {
	case err != nil:
		return nil, errors.New("the provider's settings in the catalog are not a URL's query: see the log of the agent that imports it")
	case settings.Has(secretsKey):
		return nil, fmt.Errorf("its consumers need the provider's %.100q, and the catalog holds no secrets: "+
			"remove that setting, or let the provider register here itself", settings.Get(secretsKey))
	case settings.Has(sizeKey):
		return nil, fmt.Errorf("the provider's settings have more than %d bytes: set simplified=true in its registry configuration", model.MaxDubboSettings)
	case settings.Get(protocolKey) != protocol:
		return nil, fmt.Errorf("the provider has the protocol %.40q, but the Registry exports %q: export it with a Registry of its protocol",
			settings.Get(protocolKey), protocol)
	case served != name:
		return nil, fmt.Errorf("the provider serves the group %.100q and the version %.100q, so it refuses calls for %.300q: correct spec.names.exceptions",
			served.Group, served.Version, name)
	}
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		switch value := settings.Get(key); {
		case !isSetting(key):
		case key == "" || !plain(key):
			return nil, fmt.Errorf("the provider's parameter %.100q has a name that a URL can't hold: rename it", key)
		case strings.HasSuffix(key, "serialization") && strings.Contains(value, "java"):
			return nil, fmt.Errorf("the provider has %.100s=%.100q, and Java's serialization would let it run code in the consumers: use another one", key, value)
		default:
			params[key] = value
		}
	}
	return params, nil
}
