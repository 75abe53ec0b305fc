package v1alpha1

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/yaml"
)

func TestWrongSettingsOfRedisAndZooKeeperAreRefusedByField(t *testing.T) {
	const set = `keys: "s:{service}", type: Set, encoding: Address`
	for text, want := range map[string]string{
		`{}`: "",
		`{redis: {dubbo: {root: /a/b, protocol: tri}}, export: {}}`:                                  "",
		`redis: {custom: {` + set + `}}`:                                                             "",
		`{zooKeeper: {layout: SpringCloud, servicesRoot: /s}, export: {}}`:                           "",
		`redis: {database: -1}`:                                                                      "redis.database",
		`redis: {dubbo: {root: dubbo}}`:                                                              "redis.dubbo.root",
		`redis: {dubbo: {root: "/d*"}}`:                                                              "redis.dubbo.root",
		`redis: {dubbo: {sessionSeconds: -1}}`:                                                       "redis.dubbo.sessionSeconds",
		`redis: {dubbo: {}, custom: {` + set + `}}`:                                                  "redis.dubbo",
		`{redis: {custom: {` + set + `}}, export: {}}`:                                               "spec.export",
		`redis: {custom: {` + set + `, fields: {host: ip}}}`:                                         "redis.custom.fields",
		`redis: {custom: {` + set + `, expiry: {seconds: 5, time: Deadline}}}`:                       "redis.custom.fields.time",
		`redis: {custom: {keys: "s:*", type: Set, encoding: URL}}`:                                   "redis.custom.keys",
		`redis: {custom: {keys: "{service}*", type: Set, encoding: URL}}`:                            "redis.custom.keys",
		`redis: {custom: {keys: "{service}", type: Hash, encoding: URL}}`:                            "redis.custom.type",
		`redis: {custom: {keys: "{service}", type: SortedSet, encoding: URL, expiry: {seconds: 5}}}`: "redis.custom.expiry.time",
		`zooKeeper: {layout: Dubbo}`:                                                                 "zooKeeper.layout",
		`zooKeeper: {dubboRoot: /a/..}`:                                                              "zooKeeper.dubboRoot",
		`zooKeeper: {layout: SpringCloud, protocol: tri}`:                                            "zooKeeper.protocol",
		`{zooKeeper: {layout: DubboApplications}, export: {}}`:                                       "spec.export",
	} {
		var spec RegistrySpec
		if err := yaml.UnmarshalStrict([]byte(text), &spec); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		var got []string
		for _, err := range append(spec.Redis.validate(field.NewPath("redis"), &spec), spec.ZooKeeper.validate(field.NewPath("zooKeeper"), &spec)...) {
			got = append(got, err.Field)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got errors for %q, want %q", text, got, want)
		}
	}
}

func TestOnlyDubbosLayoutsHaveDubbosPortByDefault(t *testing.T) {
	for _, c := range []struct {
		spec RegistrySpec
		want string
	}{
		{RegistrySpec{Type: RegistryRedis}, "dubbo"},
		{RegistrySpec{Type: RegistryRedis, Redis: &RedisRegistry{Custom: &RedisCustom{}}}, "http"},
		{RegistrySpec{Type: RegistryZooKeeper}, "dubbo"},
		{RegistrySpec{Type: RegistryZooKeeper, ZooKeeper: &ZooKeeperRegistry{Layout: ZooKeeperSpringCloud}}, "http"},
	} {
		if got := c.spec.defaultPortName(); got != c.want {
			t.Errorf("%s: got the port %q, want %q", asJSON(c.spec), got, c.want)
		}
	}
}
