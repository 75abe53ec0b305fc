// Package load sums the calls that data planes report.
//
// A relay counts the reports of its data planes with a [Writer], which writes the result to a feed of that relay.
// Each server reads all these feeds with a [Reader], which answers with the [Load] of a service. See DESIGN.md.
package load
