package family

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"syscall"
	"time"

	gomysql "github.com/go-sql-driver/mysql"

	"pentad.dev/pentad/unitization/fence"
)

const (
	entranceLimit         = 500 * time.Millisecond
	errTooManyConnections = 1040
)

// CheckEntrance logs in at the member's own address, as the other members will when it is the primary. It reports only refusals, because a
// machine may have no route to its own public address.
func CheckEntrance(ctx context.Context, task fence.Task, variables Row, login func(context.Context, fence.Member) error) []fence.Check {
	i := slices.IndexFunc(task.Members, func(m fence.Member) bool { return m.Name == task.Self })
	if i < 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, entranceLimit)
	defer cancel()
	err, light := login(ctx, task.Members[i]), Red
	remedy := "Check caFile at each keeper, and the server's certificate, require_secure_transport and accounts."
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		remedy = "Check the member's address in the Store, and the server's port, bind_address and skip_networking."
		if bind := variables["bind_address"]; variables["skip_networking"] != "ON" && bind != "localhost" && !net.ParseIP(bind).IsLoopback() {
			light = Yellow // the name may resolve differently on this machine
		}
	case errors.As(err, new(*gomysql.MySQLError)) && !IsError(err, errTooManyConnections):
	case errors.As(err, new(*tls.CertificateVerificationError)), errors.Is(err, gomysql.ErrNoTLS):
	default:
		return nil
	}
	return []fence.Check{light(fence.CheckConnections, remedy, "A login at the member's own address fails, so replicas may be unable to follow it: %v.", err)}
}
