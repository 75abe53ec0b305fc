package model

import (
	"errors"
	"strings"
	"testing"

	"pentad.dev/pentad/federation/model/modelpb"
)

func TestARegistryReportIsLimited(t *testing.T) {
	long := strings.Repeat("x", MaxRegistryReportText+1)
	for field, report := range map[string]*modelpb.RegistryReport{
		"import.error":      {Registry: "old", Import: &modelpb.ImportReport{Error: long}},
		"import.collisions": {Registry: "old", Import: &modelpb.ImportReport{Collisions: make([]string, MaxRegistryReportItems+1)}},
		"export.error":      {Registry: "old", Export: &modelpb.ExportReport{Error: long}},
		"registry":          {Registry: "other"},
	} {
		value, _ := Encode(report)
		if err := Check(KindRegistryReport, "old", value); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), field) {
			t.Errorf("got %v, want an error about %s", err, field)
		}
	}
}

func TestARegistryReportNeedsLevel4(t *testing.T) {
	value, _ := Encode(&modelpb.RegistryReport{Registry: "old"})
	if err := Check(KindRegistryReport, "old", value); err != nil {
		t.Fatal(err)
	}
	if got, err := Trim(3, KindRegistryReport, value); got != nil || err != nil {
		t.Errorf("got %q, %v at level 3, want no record", got, err)
	}
}
