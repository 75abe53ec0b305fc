// Package reports lists the kinds of records that agents write in JSON, and that only servers read.
package reports

import (
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/entry"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/hook"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/internal/foundation/storehook"
)

// Withheld is the part of a cluster's feeds that relays and other agents don't get. They would refuse these kinds.
func Withheld() feed.Withheld {
	return feed.Withheld{Kinds: []string{application.KindReport, entry.KindReport, hook.KindReport, storehook.KindReport}}
}

// Check is like model.Check, but also knows these kinds.
func Check(kind, key string, value []byte) (err error) {
	switch kind {
	case application.KindReport:
		_, err = application.DecodeReport(key, value)
	case entry.KindReport:
		_, err = entry.DecodeReport(key, value)
	case hook.KindReport:
		_, err = hook.DecodeReport(value)
	case storehook.KindReport:
		_, err = storehook.DecodeReport(value)
	default:
		err = model.Check(kind, key, value)
	}
	return err
}
