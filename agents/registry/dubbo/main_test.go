package dubbo

import (
	"testing"

	"pentad.dev/pentad/process/suite"
)

func TestMain(m *testing.M) { suite.SingleThreadedPackage(m) }
