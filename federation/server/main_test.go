package server

import (
	"flag"
	"os"
	"testing"

	"pentad.dev/pentad/process/planted"
	"pentad.dev/pentad/process/suite"
)

// TestMain runs more tests in parallel than two processors would allow, since most tests spend their time waiting.
func TestMain(m *testing.M) {
	parallel := "6"
	if suite.RaceDetector || planted.Enabled { // the detector needs more CPU time, and planted bugs show only in short windows
		parallel = "3"
	}

	flag.Parse()
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "test.parallel" })
	if !given {
		_ = flag.Set("test.parallel", parallel)
	}
	os.Exit(m.Run())
}
