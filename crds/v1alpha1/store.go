package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Store is the database of units, with a primary and replicas in several centers. A Store is one fence domain: a fence closes all
// of it.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type Store struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// spec is declared by the operator.
	Spec StoreSpec `json:"spec"`
	// status is written only by Pentad.
	// +optional
	Status StoreStatus `json:"status,omitempty"`
}

// StoreReplication says when a store acknowledges a write.
//
// +enum
type StoreReplication string

const (
	// ReplicationSynchronous acknowledges a write when a majority of the members has it on disk. The loss of one member loses no
	// acknowledged write.
	ReplicationSynchronous StoreReplication = "Synchronous"
	// ReplicationAsynchronous acknowledges a write when the primary has it. The loss of the primary loses writes that were not copied
	// yet.
	ReplicationAsynchronous StoreReplication = "Asynchronous"
)

// StoreSpec is the declared part of a Store.
type StoreSpec struct {
	// members are the copies of the database: 1 to 9, and at most one in each center.
	// +listType=map
	// +listMapKey=center
	Members []StoreMember `json:"members"`
	// elasticMember is a further copy, to which a TrafficShift may move the primary. It copies and follows the primary while its keeper runs.
	// It counts for commits and fences only while status.elasticJoined is set. It needs the driver postgres.
	// +optional
	ElasticMember *StoreMember `json:"elasticMember,omitempty"`
	// primary is the center of the first primary, to which a return to the baseline also moves the store. The current primary is in
	// status.primary; switchovers change it.
	Primary string `json:"primary"`
	// replication is Synchronous (a majority of the members has each acknowledged write) or Asynchronous (only the primary must have
	// it).
	// +optional
	// +default="Asynchronous"
	Replication StoreReplication `json:"replication,omitempty"`
	// holdsPermit says that the primary, or an agent beside it that can close it, holds a permit. Such a primary stops accepting
	// writes by itself when it is cut off. Without a permit, an operator must confirm that an unreachable primary is powered off.
	// The permit counts only after the primary was seen to hold it: see status.unproven. It can be turned on later.
	// +optional
	HoldsPermit bool `json:"holdsPermit,omitempty"`
	// acknowledgements is the number of other members that must have a write before a Synchronous store acknowledges it. Empty: the
	// fewest that form a majority with the primary. Only the driver postgres can wait for more.
	// +optional
	Acknowledgements int32 `json:"acknowledgements,omitempty"`
	// lossLimit is how far the target of a switchover may be behind the primary. Beyond it, the precheck is red. In a Disaster with an
	// Asynchronous store, the writes of that time would be lost. Empty: 30s. The driver webhook has no precheck.
	// +optional
	LossLimit *metav1.Duration `json:"lossLimit,omitempty"`
	// maintenance lists the members whose databases an administrator may stop, upgrade and configure. Their keepers don't restart, repoint,
	// rewind or copy them. A planned switchover from or to such a member is refused, and a Disaster is not. Use "pentad store maintenance",
	// which waits until the keepers have confirmed the change.
	// +optional
	// +listType=map
	// +listMapKey=center
	Maintenance []MemberMaintenance `json:"maintenance,omitempty"`
	// shadow declares that the store's applications send the writes of load tests to another database. Without it, guards refuse such writes.
	// +optional
	Shadow *StoreShadow `json:"shadow,omitempty"`
	// failover lets Pentad replace a failed primary without a person, after "pentad store arm". It needs holdsPermit, and
	// the driver postgres or mysql.
	// +optional
	Failover *StoreFailover `json:"failover,omitempty"`
}

// StoreMember is one copy of a store. It must name exactly one driver, and all members must name the same one.
type StoreMember struct {
	// center is the member's Center, which must have the role Full.
	Center string `json:"center"`
	// cluster is the Cluster whose agent drives the member. It must be in the same center.
	Cluster string `json:"cluster"`
	// webhook is the driver that sends orders over HTTP.
	// +optional
	Webhook *WebhookDriver `json:"webhook,omitempty"`
	// postgres is the driver for PostgreSQL with streaming replication. A fence restarts the primary as a standby, so nobody can commit there,
	// not even a superuser. A Synchronous store loses no acknowledged write, unless a client lowers synchronous_commit or cancels a commit.
	// In a Disaster, an Asynchronous store loses what was not copied yet.
	// +optional
	Postgres *DatabaseDriver `json:"postgres,omitempty"`
	// mysql is the driver for MySQL and MariaDB with GTIDs. A fence ends all sessions and sets read_only. In MariaDB, it doesn't stop accounts with
	// the privilege READ_ONLY ADMIN. Synchronous means semi-synchronous without a time limit, and allows at most three members. In a
	// Disaster, an Asynchronous store loses what was not copied yet.
	// +optional
	MySQL *DatabaseDriver `json:"mysql,omitempty"`
	// quorum is the driver for etcd, which elects its own leader and loses no acknowledged write. The store must be Synchronous. A fence stops
	// the writers whose role it may change, and transactions that compare the token. It doesn't stop root.
	// +optional
	Quorum *DatabaseDriver `json:"quorum,omitempty"`
	// patroni is the driver for PostgreSQL under Patroni. Each member is one Patroni cluster, and all but the primary are standby clusters.
	// This is no fence: Patroni compares no tokens, and a primary that is cut off stays open. The store must be Asynchronous.
	// +optional
	Patroni *DatabaseDriver `json:"patroni,omitempty"`
}

// DatabaseDriver drives a member through its keeper, the process "pentad keeper" beside the database. The data folder, the start command
// and the passwords are only in the keeper's own configuration.
type DatabaseDriver struct {
	// address is host:port of the database, for applications and for the other members.
	Address string `json:"address"`
	// keeper is host:port of "pentad keeper".
	Keeper string `json:"keeper"`
}

// WebhookDriver drives a member of a store with HTTP POST requests that contain JSON. The server that answers them must store the
// highest token that it has seen durably, and refuse lower ones. Otherwise the fence doesn't work.
type WebhookDriver struct {
	// url is the http or https URL to which the agent sends its requests.
	URL string `json:"url"`
	// timeout is the longest time for one request. If the driver doesn't answer in time, the agent sends the request again.
	// +optional
	// +default="2s"
	Timeout *metav1.Duration `json:"timeout,omitempty"`
}

// StoreState says whether a store accepts writes.
//
// +enum
type StoreState string

const (
	// StoreOpen accepts writes at the primary.
	StoreOpen StoreState = "Open"
	// StoreClosed accepts no writes, because a switchover moves the store.
	StoreClosed StoreState = "Closed"
)

// StoreStatus is the current state of a Store.
type StoreStatus struct {
	// observedGeneration is the generation that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// primary is the center of the member that accepts writes.
	// +optional
	Primary string `json:"primary,omitempty"`
	// token is the highest token of all orders to the store, which refuses orders with lower ones. A decimal number of 64 bits.
	// +optional
	Token string `json:"token,omitempty"`
	// state is Open or Closed.
	// +optional
	State StoreState `json:"state,omitempty"`
	// switchover is the Switchover that moves the store now.
	// +optional
	Switchover string `json:"switchover,omitempty"`
	// twoWritersPossible is the last Switchover that used BreakGlass for this store. Since then the store may have had two writers:
	// compare the data of both sides.
	// +optional
	TwoWritersPossible string `json:"twoWritersPossible,omitempty"`
	// degraded says why a Synchronous store may have acknowledged writes that only its primary has. It is empty again when the primary waits
	// for its standbys, and has proved that they have all earlier writes.
	// +optional
	Degraded string `json:"degraded,omitempty"`
	// withoutStandby says that the primary of a degraded store waits for no standby.
	// +optional
	WithoutStandby bool `json:"withoutStandby,omitempty"`
	// unproven says which part of the spec has not been observed yet: Primary or Permit. While it is set, a Disaster needs the old
	// primary's own report or spec.oldPrimaries, and triggers only propose.
	// +optional
	Unproven StoreUnproven `json:"unproven,omitempty"`
	// elasticJoined says that a TrafficShift has made spec.elasticMember a full member.
	// +optional
	ElasticJoined bool `json:"elasticJoined,omitempty"`
	// failover is the state of spec.failover.
	// +optional
	Failover *FailoverStatus `json:"failover,omitempty"`
	// approvals lists who has approved spec.failover, if the Estate asks for two people.
	// +optional
	// +listType=atomic
	Approvals []Approval `json:"approvals,omitempty"`
	// conditions has Ready and Writable. It also has MembersObey after the driver of a member first failed, and PrecheckPasses if
	// the members have keepers, and KeepersInCharge after the first maintenance.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// StoreList is a list of Stores.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type StoreList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Store `json:"items"`
}
