package dev

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"pentad.dev/pentad/process"
)

func TestANameWithSeveralMeaningsNeedsItsKind(t *testing.T) {
	specs := []Spec{{Name: "server-oslo", Place: process.Place{Region: "oslo", Center: "oslo"}}}
	if _, err := findTarget(specs, "oslo"); !strings.Contains(fmt.Sprint(err), "region/oslo or center/oslo") {
		t.Errorf("got %v, want both meanings", err)
	}
	if got, err := findTarget(specs, "center/oslo"); got != (target{kindCenter, "oslo"}) {
		t.Errorf("got %v and error %v, want the center", got, err)
	}
}

func TestControlRefusesOtherUsersAndActionsDuringTheStart(t *testing.T) {
	for user, want := range map[int]string{os.Geteuid() + 1: "the estate belongs to user", os.Geteuid(): "still starting"} {
		data := t.TempDir()
		c, err := serveControl(&Site{cfg: Config{Data: data}}, uint32(user))
		if err != nil {
			t.Fatal(err)
		}
		defer c.stop()
		if err := Do(t.Context(), data, Request{Action: ActionKill, Name: "hz-a"}, os.Stdout); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
