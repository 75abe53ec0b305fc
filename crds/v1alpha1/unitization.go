package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Unitization divides the business into units by a sharding key. Its spec is the baseline. Its status has the current owners, which
// only switchovers change. An estate may have several Unitizations, such as users and merchants.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type Unitization struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// spec is the baseline, declared by the operator.
	Spec UnitizationSpec `json:"spec"`
	// status has the current owners. It is written only by Pentad.
	// +optional
	Status UnitizationStatus `json:"status,omitempty"`
}

// UnitizationSpec is the declared part of a Unitization.
type UnitizationSpec struct {
	// shards is the number of shards, 1 to 16384. It can't be changed. With a Global unit it must be 1.
	Shards int32 `json:"shards"`
	// key says how requests are mapped to shards. It can't be changed. It is required if there is more than one shard; otherwise it
	// must be absent.
	// +optional
	Key *ShardingKey `json:"key,omitempty"`
	// keySources lists where else gateways look for the key, after key.header. They refuse a request in which two sources have different
	// keys. The list may be changed.
	// +optional
	// +listType=atomic
	KeySources []KeySource `json:"keySources,omitempty"`
	// overrides map single keys to another shard than the function does. They can't be changed, because a key would then change its
	// shard, and perhaps its unit, without a switchover.
	// +optional
	// +listType=map
	// +listMapKey=key
	Overrides []KeyOverride `json:"overrides,omitempty"`
	// reservedKeys sets keys aside for load tests. From then on, guards refuse these keys in requests without a test's mark.
	// +optional
	ReservedKeys *ReservedKeys `json:"reservedKeys,omitempty"`
	// units own the shards. Each shard belongs to exactly one unit.
	// +listType=map
	// +listMapKey=name
	Units []Unit `json:"units"`
	// services are the services whose requests are routed to these units. A service belongs to at most one Unitization.
	// +optional
	// +listType=map
	// +listMapKey=name
	Services []ServiceBinding `json:"services,omitempty"`
	// isolation says what a unit does when its permits end: Stop refuses writes, and Keep goes on.
	// +optional
	// +default="Stop"
	Isolation Isolation `json:"isolation,omitempty"`
	// guard says that the workloads have guards, either in the SDK or beside the inbound proxy. Guards know only HTTP and gRPC: units
	// that take writes over other protocols need a Store with holdsPermit.
	// +optional
	Guard bool `json:"guard,omitempty"`
	// permit sets the lifetime of permits.
	// +optional
	Permit PermitTerms `json:"permit,omitempty"`
	// hold makes guards keep requests waiting during a switchover, instead of refusing them. It needs guard. Write `hold: {}` for the
	// defaults.
	// +optional
	Hold *HoldTerms `json:"hold,omitempty"`
}

// KeyFunction maps a key to a shard.
//
// +enum
type KeyFunction string

const (
	// KeyLastDigits uses the last digits of a decimal id: as many digits as the number of shards has zeros. skipDigits are skipped at
	// the end. The number of shards must be a power of ten.
	KeyLastDigits KeyFunction = "LastDigits"
	// KeyModulo uses a decimal id of any length, modulo the number of shards.
	KeyModulo KeyFunction = "Modulo"
	// KeyCRC32 uses the CRC-32 of the key's text, as zlib computes it, modulo the number of shards. It needs a form.
	KeyCRC32 KeyFunction = "CRC32"
)

// ShardingKey says how requests are mapped to shards.
type ShardingKey struct {
	// header is the name of the gRPC metadata or HTTP header that contains the key, in lower case, such as x-user-id.
	Header string `json:"header"`
	// function maps the key to a shard. LastDigits uses the last digits of a decimal id; Modulo uses the id modulo the number of
	// shards; CRC32 is for ids that aren't decimal.
	Function KeyFunction `json:"function"`
	// skipDigits is how many digits at the end of the key LastDigits skips.
	// +optional
	SkipDigits int32 `json:"skipDigits,omitempty"`
	// form is the canonical spelling of keys. Requests with another spelling are refused. It is required for CRC32; otherwise it must be
	// absent.
	// +optional
	Form KeyForm `json:"form,omitempty"`
}

// KeyOverride maps one key to another shard.
type KeyOverride struct {
	// key is the key, as requests contain it.
	Key string `json:"key"`
	// shard is the shard of the key.
	Shard int32 `json:"shard"`
}

// UnitType is the type of a unit.
//
// +enum
type UnitType string

const (
	// UnitSharded owns shards (RZone).
	UnitSharded UnitType = "Sharded"
	// UnitGlobal owns the only shard: one writable copy for the whole estate (GZone).
	UnitGlobal UnitType = "Global"
	// UnitCity has copies of global data that is mostly read, for readers in the regions of its cells (CZone). It owns no shard.
	UnitCity UnitType = "City"
)

// Unit is a slice of the business.
type Unit struct {
	// name is a DNS-1123 label, such as rz01. It must be unique in the estate.
	Name string `json:"name"`
	// type is Sharded (the unit owns shards), Global (it owns the only shard) or City (it has copies of global data for readers).
	// +optional
	// +default="Sharded"
	Type UnitType `json:"type,omitempty"`
	// shards are the ranges of shards that the unit owns at the baseline. Only for Sharded units.
	// +optional
	// +listType=atomic
	Shards []ShardRange `json:"shards,omitempty"`
	// cells are the deployments of the unit, at most one in each center.
	// +listType=map
	// +listMapKey=center
	Cells []Cell `json:"cells"`
	// store is the Store with the unit's data. Units of other Unitizations can't use it. A Sharded or Global unit needs a store if it
	// has several active cells, if isolation is Keep, or if guard is false. The store can't be changed while the unit owns shards.
	// City units have no store.
	// +optional
	Store string `json:"store,omitempty"`
	// additionalStores are up to 31 more Stores with the unit's data, such as one for each service. They need store,
	// and follow the same rules. One Switchover moves them all. You can add a store while the unit owns shards. To
	// remove one then, list it in the annotation pentad.dev/unused-stores. The list can't change while a switchover
	// moves the unit, or while a restore reconciles its stores.
	// +optional
	// +listType=set
	AdditionalStores []string `json:"additionalStores,omitempty"`
}

// ShardRange is an inclusive range of shards.
type ShardRange struct {
	// from is the first shard.
	From int32 `json:"from"`
	// to is the last shard.
	To int32 `json:"to"`
}

// Cell is a unit's deployment in one center. Its name in the estate is <unit>.<center>.
type Cell struct {
	// center is the cell's Center, which must have the role Full.
	Center string `json:"center"`
	// clusters selects the clusters of the center in which the cell runs, by their labels. Empty: all clusters.
	// +optional
	Clusters *metav1.LabelSelector `json:"clusters,omitempty"`
	// standby says that the cell is not active at the baseline, so it runs without traffic.
	// +optional
	Standby bool `json:"standby,omitempty"`
}

// ServiceBinding binds a service to the units.
type ServiceBinding struct {
	// name is the name of the service in the estate.
	Name string `json:"name"`
	// type is Sharded or Global. It must fit the type of the units.
	// +optional
	// +default="Sharded"
	Type UnitType `json:"type,omitempty"`
	// reads lists the methods that change nothing, as gRPC paths: /package.Service/Method, or /package.Service/* for all methods of a
	// service. For HTTP, an entry is GET, OPTIONS, POST or WEBSOCKET and a path, as in GET /api/v1/orders/*. There, * is one segment, and a
	// last ** is any rest. Everything else counts as a write.
	// +optional
	// +listType=set
	Reads []string `json:"reads,omitempty"`
}

// Isolation says what a unit does when its permits end.
//
// +enum
type Isolation string

const (
	// IsolationStop refuses writes. It needs guards, or stores that hold permits.
	IsolationStop Isolation = "Stop"
	// IsolationKeep goes on. It is only for units whose stores can always be fenced: without permits, or with permits
	// under keepers and with at least two members.
	IsolationKeep Isolation = "Keep"
)

// PermitTerms set the lifetime of permits.
type PermitTerms struct {
	// duration is T, the lifetime of a permit. A guard accepts writes for at most T without a renewal, and a Disaster switchover waits
	// that long for processes that it can't reach. A duration from 1s to 1m, such as 5s; 60s is stored as 1m0s.
	// +optional
	// +default="5s"
	Duration *metav1.Duration `json:"duration,omitempty"`
}

// RangeState says whether a range accepts writes.
//
// +enum
type RangeState string

const (
	// RangeOpen accepts reads and writes.
	RangeOpen RangeState = "Open"
	// RangeFrozen accepts only reads.
	RangeFrozen RangeState = "Frozen"
)

// UnitizationStatus is the current ownership map.
type UnitizationStatus struct {
	// observedGeneration is the generation that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// epoch is the version of the ownership map. A decimal number of 64 bits that only grows.
	// +optional
	Epoch string `json:"epoch,omitempty"`
	// ranges have the owners of all shards. They are sorted, and each shard is in exactly one range.
	// +optional
	// +listType=atomic
	Ranges []OwnedRange `json:"ranges,omitempty"`
	// wanted are the cells to which a switchover is about to move shards.
	// +optional
	// +listType=atomic
	Wanted []string `json:"wanted,omitempty"`
	// conditions has Ready, and Writable once the leader has judged the reports about its cells and stores.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// OwnedRange is a range of shards with its owner.
type OwnedRange struct {
	ShardRange `json:",inline"`
	// unit is the unit that owns the range.
	Unit string `json:"unit"`
	// cells are the names of the active cells, which accept writes.
	// +listType=atomic
	Cells []string `json:"cells"`
	// state is Open (accepts reads and writes) or Frozen (accepts only reads).
	State RangeState `json:"state"`
	// since is the epoch of the last change of owner, cells or state.
	Since string `json:"since"`
	// switchover is the Switchover that moves the range now.
	// +optional
	Switchover string `json:"switchover,omitempty"`
}

// UnitizationList is a list of Unitizations.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type UnitizationList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Unitization `json:"items"`
}
