package errorpage

import (
	"strings"
	"testing"
)

func TestThePageHasNoCommandForEnvoy(t *testing.T) {
	if strings.Contains(HTML, "%") {
		t.Error("the page has a percent sign, so gateways would reject their listener")
	}
}
