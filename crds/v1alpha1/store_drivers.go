package v1alpha1

import (
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// The names of the drivers.
const (
	DriverWebhook  = "webhook"
	DriverPostgres = "postgres"
	DriverMySQL    = "mysql"
	DriverQuorum   = "quorum"
	DriverPatroni  = "patroni"
)

// DefaultLossLimit is the default of a Store's spec.lossLimit.
const DefaultLossLimit = 30 * time.Second

// storeDriver is a driver for a member of a store. Each driver is a field of StoreMember.
//
// +k8s:deepcopy-gen=false
// +k8s:openapi-gen=false
type storeDriver struct {
	// name is the name of the field.
	name string
	// named says that the field is set.
	named    bool
	validate func(at *field.Path) field.ErrorList
}

// driversOf returns all drivers, and whether a member names them. A driver that was added after the kind Store needs its level in
// lateFields.
func driversOf(member *StoreMember) []storeDriver {
	database := func(name string, d *DatabaseDriver) storeDriver {
		return storeDriver{name, d != nil, func(at *field.Path) field.ErrorList { return validateDatabase(at, d) }}
	}
	return []storeDriver{
		{DriverWebhook, member.Webhook != nil, func(at *field.Path) field.ErrorList { return validateWebhook(at, member.Webhook) }},
		database(DriverPostgres, member.Postgres), database(DriverMySQL, member.MySQL),
		database(DriverQuorum, member.Quorum), database(DriverPatroni, member.Patroni),
	}
}

// Driver returns the name of the member's driver, and its addresses. They are nil for a webhook.
func (m *StoreMember) Driver() (string, *DatabaseDriver) {
	switch {
	case m.Postgres != nil:
		return DriverPostgres, m.Postgres
	case m.MySQL != nil:
		return DriverMySQL, m.MySQL
	case m.Quorum != nil:
		return DriverQuorum, m.Quorum
	case m.Patroni != nil:
		return DriverPatroni, m.Patroni
	}
	return DriverWebhook, nil
}

// Driver returns the name of the driver that the members name.
func (s *StoreSpec) Driver() string {
	if len(s.Members) == 0 {
		return DriverWebhook
	}
	name, _ := s.Members[0].Driver()
	return name
}

// HasKeepers reports whether "pentad keeper" drives the members.
func (s *StoreSpec) HasKeepers() bool { return s.Driver() != DriverWebhook }

// AcknowledgementsNeeded returns how many other members must have a write before it is acknowledged.
func (s *StoreSpec) AcknowledgementsNeeded() int {
	if s.Replication != ReplicationSynchronous {
		return 0
	}
	return max(int(s.Acknowledgements), len(s.Members)/2)
}

// LossLimitOrDefault returns how far the target of a switchover may be behind.
func (s *StoreSpec) LossLimitOrDefault() time.Duration {
	if s.LossLimit == nil {
		return DefaultLossLimit
	}
	return s.LossLimit.Duration
}

// validateDriver checks that a member names exactly one driver. path is the path of the member.
func validateDriver(path *field.Path, drivers []storeDriver) field.ErrorList {
	var errs field.ErrorList
	var all []string
	chosen := ""
	for _, driver := range drivers {
		all = append(all, driver.name)
		switch {
		case !driver.named:
		case chosen != "":
			errs = append(errs, field.Forbidden(path.Child(driver.name), "the member already names the driver "+chosen))
		default:
			chosen = driver.name
			errs = append(errs, driver.validate(path.Child(driver.name))...)
		}
	}
	if chosen == "" {
		last := len(all) - 1
		list := all[last]
		if last > 0 {
			list = strings.Join(all[:last], ", ") + " or " + list
		}
		return field.ErrorList{field.Required(path, "must name a driver: "+list)}
	}
	return errs
}
