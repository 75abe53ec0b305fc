package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Registry connects a service registry, such as Consul, to the catalog. Agents import its services, export the catalog's services into it,
// or both.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type Registry struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// spec is declared by the operator.
	Spec RegistrySpec `json:"spec"`
	// status is written only by Pentad.
	// +optional
	Status RegistryStatus `json:"status,omitempty"`
}

// RegistryStatus is the observed part of a Registry. It changes at most once a minute. `pentad registry list` shows the current values.
type RegistryStatus struct {
	// observedGeneration is the generation that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// conditions has Ready. After the agents' first reports, it also has Imported and Exported. Their reasons are the states, and their
	// messages have the counts and the last errors.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// RegistryList is a list of Registries.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type RegistryList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Registry `json:"items"`
}

// RegistryType is the software of a registry.
//
// +enum
type RegistryType string

const (
	// RegistryConsul is one datacenter of Consul.
	RegistryConsul RegistryType = "Consul"
	// RegistryRedis is Redis, with Dubbo's layout or with your own.
	RegistryRedis RegistryType = "Redis"
	// RegistryZooKeeper is ZooKeeper, with the layouts of Dubbo and Spring Cloud.
	RegistryZooKeeper RegistryType = "ZooKeeper"
	// RegistryEtcd is etcd, with the layout of gRPC naming.
	RegistryEtcd RegistryType = "Etcd"
	// RegistryNacos is one namespace and group of Nacos 2 or 3.
	RegistryNacos RegistryType = "Nacos"
	// RegistryEureka is Eureka.
	RegistryEureka RegistryType = "Eureka"
)

// RegistrySpec is the declared part of a Registry.
type RegistrySpec struct {
	// type is the software of the registry. It can't be changed.
	Type RegistryType `json:"type"`
	// addresses are the registry's servers, each as host:port.
	//
	// +listType=atomic
	Addresses []string `json:"addresses"`
	// tls makes agents connect with TLS.
	// +optional
	TLS bool `json:"tls,omitempty"`
	// credentials is a name in the configuration of each agent. That configuration says which file or Secret has the credentials, and which
	// addresses may receive them.
	// +optional
	Credentials string `json:"credentials,omitempty"`
	// import takes the registry's services into the catalog.
	// +optional
	Import *RegistryImport `json:"import,omitempty"`
	// export writes services of the catalog into the registry.
	// +optional
	Export *RegistryExport `json:"export,omitempty"`
	// names maps the registry's names to the names of services.
	// +optional
	Names RegistryNames `json:"names,omitzero"`
	// port is the port of each imported service. Its instances may listen on any number.
	// +optional
	Port RegistryPort `json:"port,omitzero"`
	// cutover moves calls from this registry's instances to other instances of the same services.
	// +optional
	Cutover *RegistryCutover `json:"cutover,omitempty"`

	// consul has the settings of the type Consul.
	// +optional
	Consul *ConsulRegistry `json:"consul,omitempty"`
	// redis has the settings of the type Redis.
	// +optional
	Redis *RedisRegistry `json:"redis,omitempty"`
	// zooKeeper has the settings of the type ZooKeeper.
	// +optional
	ZooKeeper *ZooKeeperRegistry `json:"zooKeeper,omitempty"`
	// etcd has the settings of the type Etcd.
	// +optional
	Etcd *EtcdRegistry `json:"etcd,omitempty"`
	// nacos has the settings of the type Nacos.
	// +optional
	Nacos *NacosRegistry `json:"nacos,omitempty"`
	// eureka has the settings of the type Eureka.
	// +optional
	Eureka *EurekaRegistry `json:"eureka,omitempty"`
}

// RegistryImport says which instances of a registry enter the catalog.
type RegistryImport struct {
	// clusters are the clusters whose agents read the registry. Each agent takes the instances that run in its cluster.
	//
	// +listType=map
	// +listMapKey=name
	Clusters []RegistryCluster `json:"clusters"`
	// services are the registry's names of the services to import. A * stands for any text. Empty: all services.
	// +optional
	// +listType=atomic
	Services []string `json:"services,omitempty"`
	// labels are the keys of the metadata that become labels of endpoints, such as version.
	// +optional
	// +listType=atomic
	Labels []string `json:"labels,omitempty"`
	// healthChecks makes agents connect to each instance regularly. Some registries keep dead instances for a long time.
	// +optional
	HealthChecks bool `json:"healthChecks,omitempty"`
	// resolveHostNames makes agents look up instances that are registered with a host name. Each address becomes an endpoint. Otherwise such
	// instances are left out.
	// +optional
	ResolveHostNames bool `json:"resolveHostNames,omitempty"`
}

// RegistryCluster says which instances run in a cluster. An instance must meet all conditions. With several clusters, each needs a condition.
type RegistryCluster struct {
	// name is the name of a Cluster.
	Name string `json:"name"`
	// networks are address ranges, such as 10.1.0.0/16. The instance's address must be in one of them.
	// +optional
	// +listType=atomic
	Networks []string `json:"networks,omitempty"`
	// metadata are keys and values that the instance must have.
	// +optional
	Metadata map[string]string `json:"metadata,omitempty"`
}

// RegistryExport says which services of the catalog are written into a registry.
type RegistryExport struct {
	// cluster is the Cluster whose agent writes. The registry gets the endpoints that callers in this cluster would use.
	Cluster string `json:"cluster"`
	// services are names in the catalog. A * stands for any text. Services that are bound to units are never written.
	//
	// +listType=atomic
	Services []string `json:"services"`
	// writesPerSecond limits the writes to the registry.
	// +optional
	// +default=100
	WritesPerSecond int32 `json:"writesPerSecond,omitempty"`
	// confirmedRemoval allows one large removal. Its value is the code that the status shows while the removal waits.
	// +optional
	ConfirmedRemoval string `json:"confirmedRemoval,omitempty"`
	// purge deletes all entries that Pentad has written, and writes no new ones.
	// +optional
	Purge bool `json:"purge,omitempty"`
}

// RegistryNames maps the names in a registry to the names of services, which have the form service.namespace.
type RegistryNames struct {
	// template has {name} where the registry's name goes. That name is put in lower case, and other characters than letters and digits
	// become a hyphen.
	// +optional
	// +default="{name}.default"
	Template string `json:"template,omitempty"`
	// exceptions maps single names of the registry to names of services.
	// +optional
	Exceptions map[string]string `json:"exceptions,omitempty"`
}

// RegistryPort is the port by which callers name an imported service.
type RegistryPort struct {
	// name is the port's name, which also says its protocol, such as http, grpc, dubbo or tcp. The default is dubbo for Dubbo's layouts, grpc
	// for etcd, and otherwise http.
	// +optional
	Name string `json:"name,omitempty"`
	// number is the number that callers use. The default is 20880 for dubbo, and otherwise 80.
	// +optional
	Number int32 `json:"number,omitempty"`
}

// RegistryCutover moves calls away from a registry's instances.
type RegistryCutover struct {
	// percent is the share of the calls that goes to instances outside this registry, from 0 to 100. It applies to calls that Pentad routes,
	// and not to callers that read the registry themselves.
	Percent int32 `json:"percent"`
}
