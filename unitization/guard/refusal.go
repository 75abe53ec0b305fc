package guard

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/unitization/route"
)

// Domain is the domain of the ErrorInfo in refusals.
const Domain = "pentad.dev"

// Reason is the reason for a refusal, as ErrorInfo contains it.
type Reason string

// The reasons.
const (
	// Frozen means that the shard is moving. Its owner will accept writes again soon.
	Frozen Reason = "FROZEN"
	// WrongCell means that another cell takes the shard's writes.
	WrongCell Reason = "WRONG_CELL"
	// NoPermit means that the guard has no valid permit, so it does not know whether its cell still takes writes.
	NoPermit Reason = "NO_PERMIT"
	// NotReady means that the cell takes the request, but its program or a store isn't ready for it.
	NotReady Reason = "NOT_READY"
	// BadShard means that the request does not have exactly one canonical shard.
	BadShard Reason = "BAD_SHARD"
	// MarkMissing means that the request has a reserved key, but not the mark of a load test.
	MarkMissing Reason = "MARK_MISSING"
	// BadMark means that the mark belongs to no running load test of the service, or that the key is not reserved.
	BadMark Reason = "BAD_MARK"
	// NoShadow means that the write is marked, and the unit's Store declares no shadow.
	NoShadow Reason = "NO_SHADOW"
	// NoKey means that the write has no key, so it may belong to a current or recent load test.
	NoKey Reason = "NO_KEY"
)

// Final reports whether the request should not be tried again, in any cell.
func (r Reason) Final() bool {
	return r == BadShard || r == MarkMissing || r == BadMark || r == NoShadow || r == NoKey
}

// Refusal is the error of a refused request: FAILED_PRECONDITION with an ErrorInfo. It is never UNAVAILABLE, which callers and
// proxies may retry on their own.
type Refusal struct {
	Reason      Reason
	Unitization string
	// Shard is -1 if the request has none.
	Shard int
	// Since is the epoch of the shard's range, or 0 if it is unknown.
	Since uint64
	// Unit owns the shard, and Cell takes its writes. They are empty if unknown.
	Unit, Cell string
	// Detail explains the reason.
	Detail string
}

// Refusal returns the decision as an error, or nil if the request is admitted.
func (d *Decision) Refusal() *Refusal {
	if d.Reason == "" {
		return nil
	}
	return &Refusal{d.Reason, d.Unitization, d.Shard, d.Since, d.Unit, d.Cell, d.detail}
}

func (r *Refusal) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "refused: %s", r.Reason)
	if r.Unitization != "" && r.Shard >= 0 {
		fmt.Fprintf(&b, ": shard %d of unitization %s", r.Shard, r.Unitization)
	}
	if r.Unit != "" {
		fmt.Fprintf(&b, ", unit %s since %d", r.Unit, r.Since)
	}
	if r.Cell != "" {
		fmt.Fprintf(&b, ", cell %s", r.Cell)
	}
	if r.Detail != "" {
		fmt.Fprintf(&b, ": %s", r.Detail)
	}
	return b.String()
}

// GRPCStatus implements the interface that package status looks for.
func (r *Refusal) GRPCStatus() *status.Status {
	info := &errdetails.ErrorInfo{Reason: string(r.Reason), Domain: Domain, Metadata: map[string]string{}}
	set := func(name, value string, known bool) {
		if known {
			info.Metadata[name] = value
		}
	}
	set("unitization", r.Unitization, r.Unitization != "")
	set("shard", strconv.Itoa(r.Shard), r.Unitization != "" && r.Shard >= 0)
	set("since", strconv.FormatUint(r.Since, 10), r.Since > 0)
	set("unit", r.Unit, r.Unit != "")
	set("cell", r.Cell, r.Cell != "")
	st := status.New(codes.FailedPrecondition, r.Error())
	if with, err := st.WithDetails(info); err == nil {
		return with
	}
	return st
}

// RefusalOf finds a guard's refusal in the error of a call. It returns false if there is none.
func RefusalOf(err error) (*Refusal, bool) {
	var own *Refusal
	if errors.As(err, &own) {
		return own, true
	}
	st, ok := status.FromError(err)
	if !ok || st.Code() != codes.FailedPrecondition {
		return nil, false
	}
	for _, detail := range st.Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok && info.GetDomain() == Domain {
			return refusalOf(info), true
		}
	}
	return nil, false
}

func refusalOf(info *errdetails.ErrorInfo) *Refusal {
	m := info.GetMetadata()
	r := &Refusal{
		Reason: Reason(info.GetReason()), Unitization: m["unitization"], Shard: -1, Unit: m["unit"], Cell: m["cell"],
	}
	if shard, err := route.ParseShard(m["shard"], route.MaxShards); err == nil {
		r.Shard = shard
	}
	r.Since, _ = strconv.ParseUint(m["since"], 10, 64)
	return r
}

// badShard describes what is wrong with the header's values.
func (m *owned) badShard(values []string) string {
	switch len(values) {
	case 0:
		return fmt.Sprintf("header %s: is missing: it must be a shard from 0 to %d", HeaderShard, len(m.index)-1)
	case 1:
		_, err := route.ParseShard(values[0], len(m.index))
		return fmt.Sprintf("header %s: %v", HeaderShard, err)
	}
	return fmt.Sprintf("header %s: it has %d values, but must have one", HeaderShard, len(values))
}
