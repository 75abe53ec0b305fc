// Package joblease lets one instance of a unit run a job at a time (OWN-27).
//
// The replicated log has one lease for each job. Its holder renews it, and counts Lasts from before each request. Every change gives the
// lease a new version. Another instance may take the lease when the holder has released it, or after it has itself seen one version for
// Lasts. It names that version, so the log refuses it if the holder has renewed meanwhile. No process compares clocks with another.
//
// Apply has the rules of the log, and a Candidate is an instance's side.
package joblease

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/internal/control/joblease/leasepb"
)

const (
	// Level is the level of the estate from which the log has leases.
	Level = 6
	// Lasts is the life of a lease after a request. Holders and candidates must agree on it, so it can't change within a level.
	Lasts = 10 * time.Second
	// MaxPerUnit limits the leases of one unit.
	MaxPerUnit = 256
	// maxVersion is the size of a version, in bytes.
	maxVersion = 16
)

var (
	nameForm = regexp.MustCompile(`^[A-Za-z0-9][\w.-]{0,252}$`)
	cellForm = regexp.MustCompile(`^[a-z0-9-]{1,63}\.[a-z0-9-]{1,63}$`)
)

// CheckName returns an error unless a value can name a job or an instance.
func CheckName(field, value string) error {
	if !nameForm.MatchString(value) {
		return fmt.Errorf("%s: %.64q must have 1 to 253 letters, digits and signs of _.-, and begin with a letter or digit", field, value)
	}
	return nil
}

// Check returns an error for each wrong field of a request.
func Check(r *leasepb.Request) error {
	errs := []error{CheckName("job", r.GetJob())}
	if !cellForm.MatchString(r.GetCell()) {
		errs = append(errs, fmt.Errorf("cell: %.64q must be UNIT.CENTER", r.GetCell()))
	}
	if _, err := netip.ParseAddrPort(r.GetAddress()); r.GetAddress() != "" && (err != nil || len(r.GetAddress()) > 64) {
		errs = append(errs, fmt.Errorf("address: %.64q must be an IP address with a port", r.GetAddress()))
	}
	if len(r.GetVersion()) > maxVersion {
		errs = append(errs, fmt.Errorf("version: has %d bytes: must have at most %d", len(r.GetVersion()), maxVersion))
	}

	switch r.GetAction() {
	case leasepb.Action_ACTION_READ:
	case leasepb.Action_ACTION_TAKE:
		errs = append(errs, CheckName("session", r.GetSession()), CheckName("instance", r.GetInstance()))
	case leasepb.Action_ACTION_RENEW, leasepb.Action_ACTION_RELEASE:
		errs = append(errs, CheckName("session", r.GetSession()))
	default:
		errs = append(errs, fmt.Errorf("action: %d is unknown", r.GetAction()))
	}
	return errors.Join(errs...)
}

// Unit returns the unit of a cell.
func Unit(cell string) string {
	unit, _, _ := strings.Cut(cell, ".")
	return unit
}

// Key identifies the lease of a job in the estate.
func Key(cell, job string) string { return Unit(cell) + "/" + job }

// Facts is what the replicated state knows when it applies a request.
type Facts struct {
	// Version is the id of the command, and At its time.
	Version []byte
	At      time.Time
	// Owns says that the caller's cell has shards, and Open that some of them are not frozen.
	Owns, Open bool
}

// Apply returns the lease after a valid request, or why the request is refused. old is nil if the job has no lease.
// Apply doesn't change it.
func Apply(old *leasepb.Lease, r *leasepb.Request, f Facts) (*leasepb.Lease, error) {
	next := &leasepb.Lease{Job: r.GetJob()}
	if old != nil {
		next = proto.CloneOf(old)
	}
	next.Version = f.Version
	next.ChangedAtUnixMs = f.At.UnixMilli()

	holds := old.GetSession() == r.GetSession() && old.GetCell() == r.GetCell()
	switch {
	case holds && r.GetAction() == leasepb.Action_ACTION_RELEASE:
		next.Session = ""
		if r.GetInterrupted() {
			noteInterruption(next, f.At)
		}
		return next, nil

	case !holds && r.GetAction() != leasepb.Action_ACTION_TAKE:
		return nil, errors.New("this run no longer holds the lease")

	case !f.Owns || !holds && !f.Open:
		return nil, fmt.Errorf("cell %s takes no writes", r.GetCell())

	case holds: // a renewal, or a repeated TAKE
		return next, nil

	case !bytes.Equal(old.GetVersion(), r.GetVersion()):
		return nil, fmt.Errorf("instance %s has changed the lease meanwhile", old.GetInstance())
	}

	if old.GetSession() != "" {
		noteInterruption(next, f.At)
	}
	next.Cell = r.GetCell()
	next.Instance = r.GetInstance()
	next.Address = r.GetAddress()
	next.Session = r.GetSession()
	next.BeganAtUnixMs = f.At.UnixMilli()
	return next, nil
}

func noteInterruption(lease *leasepb.Lease, at time.Time) {
	lease.Interruptions++
	lease.InterruptedAtUnixMs = at.UnixMilli()
}
