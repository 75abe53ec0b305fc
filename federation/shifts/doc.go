// Package shifts runs TrafficShifts on a server. It is the shell around package unitization/shift, which makes the decisions.
//
// Every server watches each shift that has not ended: load reports, instances, and the results of queries. So any server can explain a
// shift without a quorum, and a new leader knows already which instances are warm. Only the leader proposes steps. The state machine
// refuses a step that was computed from an older state, so a deposed leader can do no harm.
//
// A server without such a shift holds nothing here.
package shifts
