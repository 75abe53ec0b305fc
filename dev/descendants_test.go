package dev

import (
	"fmt"
	"os/exec"
	"slices"
	"testing"
)

func TestDescendantsIncludeGrandchildren(t *testing.T) {
	// Each shell prints its id. All of them end when their input is closed.
	cmd := exec.Command("sh", "-c", `sh -c 'echo $$; sh -c "echo \$\$; read x"; true'; true`)
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = input.Close(), cmd.Wait() }()
	want := make([]int, 2)
	if _, err := fmt.Fscan(output, &want[0], &want[1]); err != nil {
		t.Fatal(err)
	}
	if got := descendants(cmd.Process.Pid); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
