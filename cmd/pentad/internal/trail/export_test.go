package trail

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/internal/foundation/audit"
	"pentad.dev/pentad/internal/presentation/audit/remote"
)

// readerOf returns a Reader of servers with these handlers.
func readerOf(t *testing.T, handlers ...http.HandlerFunc) *remote.Reader {
	var config client.Config
	for _, handler := range handlers {
		server := httptest.NewTLSServer(handler)
		t.Cleanup(server.Close)
		config.Endpoints = append(config.Endpoints, server.Listener.Addr().String())
		config.TLS = server.Client().Transport.(*http.Transport).TLSClientConfig
	}
	c, err := client.New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return &remote.Reader{Client: c}
}

func oneRecord(w http.ResponseWriter, r *http.Request) {
	var page answers.Audit
	if r.FormValue("after") == "0" {
		page.Lines = audit.Trail{}.Append(audit.Record{Verb: "create"}).Lines()
	}
	_ = json.NewEncoder(w).Encode(page)
}

func TestHungServersDoNotDelayTheNextRecord(t *testing.T) {
	hung := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	reader := readerOf(t, hung, hung, oneRecord)
	if lines, _, err := reader.Next(t.Context()); len(lines) != 1 || reader.Silent > 0 {
		t.Errorf("got %q, %v after %d timeouts, want the record before any", lines, err, reader.Silent)
	}
}

func TestAnExportFromAMinorityIsNoSuccess(t *testing.T) {
	broken := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadRequest) }
	cmd, written := &cobra.Command{}, 0
	cmd.SetContext(t.Context())
	cmd.SetErr(io.Discard)
	write := func(lines []string) error {
		written += len(lines)
		return nil
	}
	if err := export(cmd, readerOf(t, broken, oneRecord, oneRecord), false, write); err != nil {
		t.Error(err)
	}
	err := export(cmd, readerOf(t, broken, broken, oneRecord), false, write)
	if err == nil || !strings.Contains(err.Error(), "2 of 3 servers") || written != 2 {
		t.Errorf("got %v and %d records, want an error, and the record of each export", err, written)
	}
}
