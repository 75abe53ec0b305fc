package redis

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/crds/v1alpha1"
)

// maxEntry bounds an entry of a home-made registry, in bytes.
const maxEntry = 64 << 10

// customLayout is the layout of a home-made registry. The settings have their defaults.
func customLayout(settings v1alpha1.RedisCustom, pace registry.Pace) *layout {
	keys := newKeyPattern(settings.Keys)
	l := &layout{keys: keys, keyType: settings.Type, poll: pace.Of(time.Duration(settings.PollSeconds) * time.Second)}
	if settings.Expiry != nil {
		l.life = pace.Of(time.Duration(settings.Expiry.Seconds) * time.Second)
		l.poll = min(l.poll, l.life/2)
	}
	l.keysOf = func(service string) (string, bool, error) {
		if keys.several() {
			return keys.glob(service), true, nil
		}
		return keys.key(service), false, nil
	}
	l.decode = func(key string, it item) entry {
		e, err := decodeCustom(settings, it)
		switch {
		case err != nil:
			e = entry{Entry: registry.Entry{Instance: badInstance(key, it, err)}}
		case keys.several(): // two keys of a service may have the same address
			e.ID += "@" + strconv.FormatUint(xxhash.Sum64String(key), 16)
		}
		e.Service, _ = keys.service(key)
		return e
	}
	return l
}

// badInstance stands for an item that can't be decoded.
func badInstance(key string, it item, err error) registry.Instance {
	id := "entry-" + strconv.FormatUint(xxhash.Sum64String(key+"\x00"+it.text), 16)
	return registry.Instance{ID: id, Err: fmt.Errorf("in the key %.300q: %w", key, err)}
}

func decodeCustom(settings v1alpha1.RedisCustom, it item) (e entry, err error) {
	stamp := it.beside
	switch {
	case len(it.text) > maxEntry:
		err = fmt.Errorf("the entry has %d bytes, but at most %d are allowed", len(it.text), maxEntry)
	case settings.Encoding == v1alpha1.RedisURL:
		e.Instance, err = decodeURL(it.text)
	case settings.Encoding == v1alpha1.RedisJSON:
		var inside string
		if e.Instance, inside, err = decodeJSON(it.text, settings.Fields); settings.Fields.Time != "" {
			stamp = inside
		}
	default:
		e.Instance, err = decodeAddress(it.text)
	}
	if err != nil {
		return entry{}, err
	}
	e.ID = net.JoinHostPort(e.Host, strconv.Itoa(e.Port))
	e.Origin = registry.ParseOrigin(e.Metadata[registry.OriginKey])
	delete(e.Metadata, registry.OriginKey)
	if settings.Expiry == nil {
		return e, nil
	}
	if e.deadline, err = parseTime(stamp); err != nil {
		return entry{}, err
	}
	if settings.Expiry.Time == v1alpha1.RedisLastRenewal {
		e.deadline = e.deadline.Add(time.Duration(settings.Expiry.Seconds) * time.Second)
	}
	e.rank = e.deadline.UnixMilli()
	return e, nil
}

// decodeAddress reads host:port. Its error doesn't repeat the text: with a wrong pattern of keys, the text may be any secret in Redis.
func decodeAddress(text string) (registry.Instance, error) {
	host, portText, err := net.SplitHostPort(strings.TrimSpace(text))
	port, portErr := strconv.Atoi(portText)
	if err != nil || portErr != nil {
		return registry.Instance{}, errors.New("the entry has no address of the form host:port")
	}
	return registry.Instance{Host: host, Port: port}, nil
}

func decodeURL(text string) (registry.Instance, error) {
	if base, _, _ := strings.Cut(text, "?"); !strings.Contains(base, "//") {
		text = "//" + text
	}
	parsed, err := url.Parse(text)
	if err != nil {
		return registry.Instance{}, errors.New("the entry is not a URL")
	}
	instance, err := decodeAddress(parsed.Host)
	if err != nil {
		return instance, err
	}
	instance.Metadata = map[string]string{}
	for key, values := range parsed.Query() {
		instance.Metadata[key] = values[0]
	}
	if weight := instance.Metadata["weight"]; weight != "" {
		err = instance.SetWeight(weight)
	}
	return instance, err
}

// decodeJSON also returns the entry's time.
func decodeJSON(text string, fields v1alpha1.RedisFields) (instance registry.Instance, stamp string, err error) {
	var object map[string]any
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	if decoder.Decode(&object) != nil || strings.TrimSpace(text[decoder.InputOffset():]) != "" {
		return instance, "", errors.New("the entry is not an object in JSON")
	}
	field := func(path string) string {
		value, _ := scalar(lookUp(object, path))
		return value
	}
	address := field(fields.Host)
	if port := field(fields.Port); address != "" && port != "" {
		address = net.JoinHostPort(address, port)
	}
	if instance, err = decodeAddress(address); err != nil {
		return instance, "", fmt.Errorf("the fields %q and %q of the entry give no host and port", fields.Host, fields.Port)
	}
	metadata, _ := lookUp(object, fields.Metadata).(map[string]any)
	instance.Metadata = make(map[string]string, len(metadata))
	for key, value := range metadata {
		if text, ok := scalar(value); ok {
			instance.Metadata[key] = text
		}
	}
	if weight := field(fields.Weight); weight != "" {
		err = instance.SetWeight(weight)
	}
	return instance, field(fields.Time), err
}

// lookUp follows a path of names with dots between them. It returns nil if the object has no such field.
func lookUp(object map[string]any, path string) any {
	if value, ok := object[path]; ok {
		return value
	}
	name, rest, _ := strings.Cut(path, ".")
	if inner, ok := object[name].(map[string]any); ok {
		return lookUp(inner, rest)
	}
	return nil
}

func scalar(value any) (string, bool) {
	switch value.(type) {
	case string, json.Number, bool:
		return fmt.Sprint(value), true
	}
	return "", false
}

// parseTime reads seconds or milliseconds since 1970. The number 1e11 is in the year 5138 as seconds, and in 1973 as milliseconds.
func parseTime(text string) (time.Time, error) {
	number, err := strconv.ParseFloat(text, 64)
	if err != nil || !(number >= 0 && number < 1e14) {
		return time.Time{}, errors.New("the entry's time is not a number of seconds or milliseconds since 1970")
	}
	if number < 1e11 {
		number *= 1000
	}
	return time.UnixMilli(int64(number)), nil
}
