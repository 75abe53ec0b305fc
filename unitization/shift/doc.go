// Package shift decides the steps of a TrafficShift. It is pure: it has no clock, and it gets everything that it knows as values.
//
// A [Watch] turns samples of load, instances and queries into what is [Seen]. [Next] returns the step that follows from it, and [Explain]
// shows the same reasoning to operators. The replicated state machine checks each step with [Legal], and applies the decisions of operators
// with [Decide]. Rule numbers are those of docs/contributing/rules/traffic.md. See DESIGN.md.
package shift
