package v1alpha1

import (
	"cmp"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// RedisRegistry has the settings of a Registry of the type Redis.
type RedisRegistry struct {
	// database is the number of the database. The default is 0.
	// +optional
	Database int32 `json:"database,omitempty"`
	// dubbo has the settings of Dubbo's layout. That layout applies unless custom is set.
	// +optional
	Dubbo *RedisDubbo `json:"dubbo,omitempty"`
	// custom describes the layout of a home-made registry. Such a registry can only be imported.
	// +optional
	Custom *RedisCustom `json:"custom,omitempty"`
	// sentinelPrimary is the name under which Redis Sentinel monitors the primary, such as mymaster. If it is set, spec.addresses are
	// the Sentinels.
	// +optional
	SentinelPrimary string `json:"sentinelPrimary,omitempty"`
}

// RedisDubbo describes Dubbo's layout: a hash of provider URLs for each interface.
type RedisDubbo struct {
	// root begins each key. Dubbo calls it the group of the registry. The default is /dubbo.
	// +optional
	Root string `json:"root,omitempty"`
	// protocol is the protocol of the providers that are imported and exported, such as tri. The default is dubbo.
	// +optional
	Protocol string `json:"protocol,omitempty"`
	// sessionSeconds is the longest session of any provider. An entry ends if it isn't renewed for this time. The default is 60.
	// +optional
	SessionSeconds int32 `json:"sessionSeconds,omitempty"`
}

// RedisKeyType is the Redis type of the keys of a home-made registry.
//
// +enum
type RedisKeyType string

const (
	// RedisHashFields is a hash with an entry in each field's name.
	RedisHashFields RedisKeyType = "HashFields"
	// RedisHashValues is a hash with an entry in each field's value.
	RedisHashValues RedisKeyType = "HashValues"
	// RedisSet is a set with an entry in each member.
	RedisSet RedisKeyType = "Set"
	// RedisSortedSet is a sorted set with an entry in each member.
	RedisSortedSet RedisKeyType = "SortedSet"
	// RedisList is a list with an entry in each element.
	RedisList RedisKeyType = "List"
	// RedisString is a string with one entry.
	RedisString RedisKeyType = "String"
)

// RedisEncoding says how an entry of a home-made registry describes an instance.
//
// +enum
type RedisEncoding string

const (
	// RedisAddress is host:port.
	RedisAddress RedisEncoding = "Address"
	// RedisURL is scheme://host:port/path?key=value. Only host and port are required. The parameters are the metadata.
	RedisURL RedisEncoding = "URL"
	// RedisJSON is a JSON object.
	RedisJSON RedisEncoding = "JSON"
)

// RedisTimeMeaning says what the time in an entry means.
//
// +enum
type RedisTimeMeaning string

const (
	// RedisLastRenewal is the time at which the instance renewed the entry.
	RedisLastRenewal RedisTimeMeaning = "LastRenewal"
	// RedisDeadline is the time at which the entry ends.
	RedisDeadline RedisTimeMeaning = "Deadline"
)

// RedisServicePlaceholder stands for the service's name in a pattern of keys.
const RedisServicePlaceholder = "{service}"

// RedisCustom describes the layout of a home-made registry.
type RedisCustom struct {
	// keys is the pattern of the keys, such as services:{service}. If a service has several keys, a * stands for the part in which they
	// differ, as in services:{service}:*.
	Keys string `json:"keys"`
	// type is the type of the keys, and says where their entries are.
	Type RedisKeyType `json:"type"`
	// encoding says how an entry describes an instance.
	Encoding RedisEncoding `json:"encoding"`
	// fields names the fields of the encoding JSON.
	// +optional
	Fields RedisFields `json:"fields,omitzero"`
	// expiry ends entries that aren't renewed. Leave it out if Redis or another program deletes such entries.
	// +optional
	Expiry *RedisExpiry `json:"expiry,omitempty"`
	// pollSeconds is the time between two reads of all keys. Redis 6 and later also report each change at once. The default is 10.
	// +optional
	PollSeconds int32 `json:"pollSeconds,omitempty"`
}

// RedisFields names the fields of an entry in JSON. A dot leads into a nested object, as in endpoint.ip.
type RedisFields struct {
	// host is the field with the IP address. If the entry has no field for the port, it holds host:port. The default is host.
	// +optional
	Host string `json:"host,omitempty"`
	// port is the field with the port. The default is port.
	// +optional
	Port string `json:"port,omitempty"`
	// weight is the field with the weight. An instance with the weight 0 gets no calls. The default is weight.
	// +optional
	Weight string `json:"weight,omitempty"`
	// metadata is the field with an object of metadata. The default is metadata.
	// +optional
	Metadata string `json:"metadata,omitempty"`
	// time is the field with the time for expiry. Without it, the time is the value of the type HashFields, or the score of the type SortedSet.
	// +optional
	Time string `json:"time,omitempty"`
}

// RedisExpiry ends entries that aren't renewed. Each renewal must change the entry's time, in seconds or milliseconds since 1970.
type RedisExpiry struct {
	// seconds is how long an entry lives after its time has changed. The agent's clock measures it.
	Seconds int32 `json:"seconds"`
	// time says what the entry's time means. An agent needs it only for the entries that it finds at its start.
	Time RedisTimeMeaning `json:"time"`
}

// IsDubbo reports whether the registry has Dubbo's layout. The receiver may be nil.
func (r *RedisRegistry) IsDubbo() bool { return r == nil || r.Custom == nil }

// WithDefaults returns a copy in which every setting has a value, and either Dubbo or Custom is set. The receiver may be nil.
func (r *RedisRegistry) WithDefaults() RedisRegistry {
	var full RedisRegistry
	if r != nil {
		full = *r
	}
	if full.Custom != nil {
		c := *full.Custom
		f := &c.Fields
		f.Host, f.Port = cmp.Or(f.Host, "host"), cmp.Or(f.Port, "port")
		f.Weight, f.Metadata = cmp.Or(f.Weight, "weight"), cmp.Or(f.Metadata, "metadata")
		c.PollSeconds = cmp.Or(c.PollSeconds, 10)
		full.Custom = &c
		return full
	}
	d := cmp.Or(full.Dubbo, &RedisDubbo{})
	full.Dubbo = &RedisDubbo{
		Root:           cmp.Or(d.Root, defaultDubboRoot),
		Protocol:       cmp.Or(d.Protocol, defaultDubboProtocol),
		SessionSeconds: cmp.Or(d.SessionSeconds, 60),
	}
	return full
}

// validate returns an error for each wrong field. The receiver is nil if the spec has no such section.
func (r *RedisRegistry) validate(path *field.Path, spec *RegistrySpec) field.ErrorList {
	if r == nil {
		return nil
	}
	var errs field.ErrorList
	if r.Database < 0 {
		errs = append(errs, field.Invalid(path.Child("database"), r.Database, "must not be negative"))
	}
	if name := r.SentinelPrimary; len(name) > maxRedisText || strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r > '~' }) {
		errs = append(errs, field.Invalid(path.Child("sentinelPrimary"), name, "must have at most 256 printable ASCII characters, and no spaces"))
	}
	full := r.WithDefaults()
	if r.IsDubbo() {
		path = path.Child("dubbo")
		errs = append(errs, validateRootPath(path.Child("root"), full.Dubbo.Root)...)
		errs = append(errs, validateLabel(path.Child("protocol"), full.Dubbo.Protocol, "tri")...)
		return append(errs, validateRedisSeconds(path.Child("sessionSeconds"), full.Dubbo.SessionSeconds)...)
	}
	if r.Dubbo != nil {
		errs = append(errs, field.Forbidden(path.Child("dubbo"), "a registry has one layout: remove dubbo or custom"))
	}
	if spec.Export != nil {
		errs = append(errs, field.Forbidden(field.NewPath("spec", "export"),
			"a custom layout has no room to mark the entries that Pentad writes, so it can only be imported: remove export"))
	}
	if r.Custom.Encoding != RedisJSON && r.Custom.Fields != (RedisFields{}) {
		errs = append(errs, field.Forbidden(path.Child("custom", "fields"), "only the encoding JSON has fields: remove them"))
	}
	return append(errs, full.Custom.validate(path.Child("custom"))...)
}

const maxRedisText = 256

func (c *RedisCustom) validate(path *field.Path) field.ErrorList {
	errs := validateRedisKeys(path.Child("keys"), c.Keys)
	errs = append(errs, validateEnum(path.Child("type"), c.Type, RedisHashFields, RedisHashValues, RedisSet, RedisSortedSet, RedisList, RedisString)...)
	errs = append(errs, validateEnum(path.Child("encoding"), c.Encoding, RedisAddress, RedisURL, RedisJSON)...)
	errs = append(errs, validateRedisSeconds(path.Child("pollSeconds"), c.PollSeconds)...)
	for _, f := range [][2]string{
		{"host", c.Fields.Host}, {"port", c.Fields.Port}, {"weight", c.Fields.Weight}, {"metadata", c.Fields.Metadata}, {"time", c.Fields.Time},
	} {
		if len(f[1]) > maxRedisText {
			errs = append(errs, field.TooLong(path.Child("fields", f[0]), f[1], maxRedisText))
		}
	}
	if c.Expiry == nil {
		return errs
	}
	errs = append(errs, validateRedisSeconds(path.Child("expiry", "seconds"), c.Expiry.Seconds)...)
	errs = append(errs, validateEnum(path.Child("expiry", "time"), c.Expiry.Time, RedisLastRenewal, RedisDeadline)...)
	if c.Fields.Time == "" && c.Type != RedisHashFields && c.Type != RedisSortedSet {
		errs = append(errs, field.Required(path.Child("fields", "time"),
			"expiry needs a time in each entry: name its field in JSON, or use the type HashFields or SortedSet"))
	}
	return errs
}

func validateRedisKeys(path *field.Path, keys string) field.ErrorList {
	problem := ""
	switch {
	case len(keys) > maxRedisText:
		return field.ErrorList{field.TooLong(path, keys, maxRedisText)}
	case strings.Count(keys, RedisServicePlaceholder) != 1:
		problem = `must contain {service} once, as in "services:{service}"`
	case strings.Count(keys, "*") > 1:
		problem = "must contain at most one *"
	case strings.Contains(keys, "*"+RedisServicePlaceholder), strings.Contains(keys, RedisServicePlaceholder+"*"):
		problem = `must have a separator between {service} and *, as in "services:{service}:*"`
	default:
		return nil
	}
	return field.ErrorList{field.Invalid(path, keys, problem)}
}

func validateRedisSeconds(path *field.Path, seconds int32) field.ErrorList {
	if seconds < 1 || time.Duration(seconds)*time.Second > 24*time.Hour {
		return field.ErrorList{field.Invalid(path, seconds, "must be from 1 to 86400")}
	}
	return nil
}
