package cluster

import (
	"testing"

	"pentad.dev/pentad/client"
)

func TestOnlyAServerOfAnOlderVersionKeepsAClusterFromWaiting(t *testing.T) {
	for name, c := range map[string]struct {
		server client.Member
		want   bool
	}{
		"an older version":           {client.Member{Wanted: "voter", Level: 3, Version: "0.9.0"}, true},
		"an older one, removed":      {client.Member{Wanted: "removed", Level: 3, Version: "0.9.0"}, false},
		"not announced":              {client.Member{Wanted: "voter"}, false},
		"not announced, in the list": {client.Member{Wanted: "voter", Level: 1, Version: "unknown"}, false},
		"the same version":           {client.Member{Wanted: "voter", Level: 4, Version: "1.0.0"}, false},
	} {
		if got := older(c.server, 4); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}
