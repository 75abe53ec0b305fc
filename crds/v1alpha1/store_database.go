package v1alpha1

import (
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

const (
	// maxSemiSynchronous limits the members of a Synchronous MariaDB. With more, the primary and one replica are no majority.
	maxSemiSynchronous = 3
	// maxLossLimit is the highest spec.lossLimit.
	maxLossLimit = 24 * time.Hour
)

func validateDatabase(path *field.Path, database *DatabaseDriver) (errs field.ErrorList) {
	for _, f := range []struct{ name, value, example string }{
		{"address", database.Address, "db1.example.com:5432"}, {"keeper", database.Keeper, "db1.example.com:7450"},
	} {
		want := "must be host:port in lower case, without a scheme or a user, such as " + f.example
		if f.value == "" {
			errs = append(errs, field.Required(path.Child(f.name), want))
		} else if portOfServer(f.value) == 0 {
			errs = append(errs, field.Invalid(path.Child(f.name), withoutUser(f.value), want))
		}
	}
	return errs
}

// withoutUser omits what stands before an @, because that may be a password.
func withoutUser(address string) string {
	if i := strings.LastIndex(address, "@"); i >= 0 {
		return "…" + address[i:]
	}
	return address
}

// validateGuarantees checks that the driver can keep what the spec promises. Each member must be valid by itself.
func validateGuarantees(path *field.Path, spec *StoreSpec) field.ErrorList {
	errs := validateMembersTogether(spec)
	driver, synchronous := spec.Driver(), spec.Replication == ReplicationSynchronous
	replication := func(why string) {
		errs = append(errs, field.Invalid(path.Child("replication"), spec.Replication, why))
	}
	switch {
	case driver == DriverMySQL && synchronous && len(spec.Members) > maxSemiSynchronous:
		replication(fmt.Sprintf("the driver mysql waits for one replica, which makes no majority of %d members: declare at most %d members, or Asynchronous",
			len(spec.Members), maxSemiSynchronous))
	case driver == DriverQuorum && !synchronous:
		replication("must be Synchronous with the driver quorum: a majority of the members has each acknowledged write")
	case driver == DriverPatroni && synchronous:
		replication("must be Asynchronous with the driver patroni: a primary doesn't wait for standby clusters")
	}
	if spec.HoldsPermit && (driver == DriverQuorum || driver == DriverPatroni) {
		errs = append(errs, field.Invalid(path.Child("holdsPermit"), true,
			"must be false with the driver "+driver+": Pentad doesn't start this server, so it can't end it when a permit ends"))
	}
	if limit := spec.LossLimit; limit != nil && (limit.Duration <= 0 || limit.Duration > maxLossLimit) {
		errs = append(errs, field.Invalid(path.Child("lossLimit"), limit.Duration.String(), "must be above 0s, and at most 24h"))
	}
	return append(errs, validateAcknowledgements(path.Child("acknowledgements"), spec)...)
}

func validateAcknowledgements(path *field.Path, spec *StoreSpec) field.ErrorList {
	n, fewest, most := int(spec.Acknowledgements), len(spec.Members)/2, len(spec.Members)-1
	why := ""
	switch {
	case n == 0:
		return nil
	case spec.Replication != ReplicationSynchronous:
		why = "must be empty, because an Asynchronous store waits for no other member: remove it, or set replication to Synchronous"
	case spec.Driver() != DriverPostgres && n != fewest:
		why = fmt.Sprintf("must be empty or %d: only the driver postgres can wait for another number of members", fewest)
	case n < fewest || n > most:
		why = fmt.Sprintf("must be %d to %d with %d members: a majority must have each acknowledged write", fewest, most, len(spec.Members))
	default:
		return nil
	}
	return field.ErrorList{field.Invalid(path, n, why)}
}

// validateMembersTogether checks that all members name the same driver, and that no two have the same server or keeper.
func validateMembersTogether(spec *StoreSpec) (errs field.ErrorList) {
	users := map[string]string{}
	for i, member := range spec.AllMembers() {
		name, database := member.Driver()
		at := spec.memberPath(i).Child(name)
		if name != spec.Driver() {
			errs = append(errs, field.Forbidden(at, "the first member names the driver "+spec.Driver()+": all members must name the same one"))
			continue
		}
		if database == nil {
			continue
		}
		for _, f := range [][2]string{{"address", database.Address}, {"keeper", database.Keeper}} {
			if user, used := users[f[1]]; used {
				errs = append(errs, duplicate(at.Child(f[0]), f[1], user+" has this address already: each server and each keeper needs its own"))
			}
			users[f[1]] = at.Child(f[0]).String()
		}
	}
	return errs
}
