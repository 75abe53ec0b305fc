// Package shifts runs TrafficShifts for a program that has no server.
//
// Deprecated: a server runs the controllers of all kinds by itself. This package only wraps the one for TrafficShifts.
package shifts
