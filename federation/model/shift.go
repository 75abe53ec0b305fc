package model

import (
	"fmt"
	"math"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/federation/model/modelpb"
)

const (
	// KindShift is a running TrafficShift, in the intent feed; the key is its name.
	KindShift = "Shift"
	// KindShiftReport is what an agent knows about a running shift, in the feed ReportsFeed(cluster); the key is the shift's name.
	KindShiftReport = "ShiftReport"

	// WholeShare is the weight or share that stands for all calls in a Shift.
	WholeShare = 10000
	// MaxShiftReportItems limits the results and the limits of a ShiftReport, and MaxShiftReportText each of their texts, in bytes.
	MaxShiftReportItems = 256
	MaxShiftReportText  = 512
)

// DecodeShift decodes and validates the Value of a record of KindShift.
func DecodeShift(key string, value []byte) (*modelpb.Shift, error) {
	s := &modelpb.Shift{}
	if err := unmarshal(KindShift, key, value, s); err != nil {
		return nil, err
	}
	if s.GetName() != key {
		return nil, misplaced(KindShift, key, "name", s.GetName())
	}
	var errs field.ErrorList
	within := func(path *field.Path, value, most int64) {
		if value < 1 || value > most {
			errs = append(errs, field.Invalid(path, value, fmt.Sprintf("must be from 1 to %d", most)))
		}
	}
	for i, service := range s.GetServices() {
		path := field.NewPath("services").Index(i)
		errs = append(errs, validateName(path.Child("name"), service.GetName())...)
		for _, row := range service.GetTable() {
			for center, weight := range row.GetTo() {
				within(path.Child("table").Key(row.GetFrom()).Key(center), int64(weight), WholeShare)
			}
		}
		for j, drop := range service.GetDrops() {
			within(path.Child("drops").Index(j).Child("importance"), int64(drop.GetImportance()), 4)
			within(path.Child("drops").Index(j).Child("share"), int64(drop.GetShare()), WholeShare)
		}
		for j, planned := range service.GetPlanned() {
			within(path.Child("planned").Index(j).Child("clusters"), int64(planned.GetClusters()), math.MaxInt32)
		}
	}
	if err := invalid(KindShift, key, errs); err != nil {
		return nil, err
	}
	return s, nil
}

// DecodeShiftReport decodes and validates the Value of a record of KindShiftReport.
func DecodeShiftReport(key string, value []byte) (*modelpb.ShiftReport, error) {
	r := &modelpb.ShiftReport{}
	if err := unmarshal(KindShiftReport, key, value, r); err != nil {
		return nil, err
	}
	if r.GetShift() != key {
		return nil, misplaced(KindShiftReport, key, "shift", r.GetShift())
	}
	var errs field.ErrorList
	if n := max(len(r.GetResults()), len(r.GetLimits())); n > MaxShiftReportItems {
		return nil, invalid(KindShiftReport, key, field.ErrorList{field.TooMany(field.NewPath("results"), n, MaxShiftReportItems)})
	}
	short := func(path *field.Path, text string) {
		if len(text) > MaxShiftReportText {
			errs = append(errs, field.TooLong(path, "", MaxShiftReportText))
		}
	}
	for i, result := range r.GetResults() {
		path := field.NewPath("results").Index(i)
		short(path.Child("error"), result.GetError())
		if v := result.GetValue(); math.IsNaN(v) || math.IsInf(v, 0) {
			errs = append(errs, field.Invalid(path.Child("value"), fmt.Sprint(v), "must be a finite number"))
		}
	}
	for i, limit := range r.GetLimits() {
		short(field.NewPath("limits").Index(i).Child("message"), limit.GetMessage())
	}
	if err := invalid(KindShiftReport, key, errs); err != nil {
		return nil, err
	}
	return r, nil
}
