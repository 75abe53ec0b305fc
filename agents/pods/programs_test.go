package pods

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func (c *cluster) ReportProgram(ctx context.Context, token, audience, state string) error {
	_, err := c.Account(ctx, token, audience)
	if err == nil {
		c.states <- state
	}
	return err
}

func TestAReportNeedsATokenAndTheValueOfALabel(t *testing.T) {
	c := &cluster{states: make(chan string, 4)}
	address, authority := serve(t, c)
	dir := t.TempDir()
	f := Folder{Agent: address, Cluster: "k1", Token: filepath.Join(dir, "token"), CA: filepath.Join(dir, "ca.crt")}

	for _, r := range []struct {
		token, state string
		taken        bool
	}{{"good\n", "waiting", true}, {"good", "", true}, {"expired", "waiting", false}, {"good", "a b", false}} {
		if err := errors.Join(os.WriteFile(f.Token, []byte(r.token), 0o600), os.WriteFile(f.CA, authority.Root(), 0o600)); err != nil {
			t.Fatal(err)
		}
		if err := f.ReportProgram(t.Context(), r.state); (err == nil) != r.taken || r.taken && <-c.states != r.state || len(c.states) > 0 {
			t.Errorf("%+v: got %v", r, err)
		}
	}
}
