package registries

import (
	"pentad.dev/pentad/agents/consul"
	"pentad.dev/pentad/agents/etcd"
	"pentad.dev/pentad/agents/eureka"
	"pentad.dev/pentad/agents/nacos"
	"pentad.dev/pentad/agents/redis"
	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/zookeeper"
)

// Adapters returns the adapters of this build, one for each type of registry.
func Adapters() []registry.Adapter {
	return []registry.Adapter{
		// Sorted by name.
		consul.Adapter(),
		etcd.Adapter(),
		eureka.Adapter(),
		nacos.Adapter(),
		redis.Adapter(),
		zookeeper.Adapter(),
	}
}
