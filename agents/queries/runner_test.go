package queries

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/outbound"
)

var ownMachine = []string{"127.0.0.0/8", "::1/128"}

func runnerOf(config *Config) Runner {
	return Runner{Center: "hz-a", Config: config, Network: outbound.System(), within: 2 * time.Minute}
}

// serve returns a Runner whose Prometheus is a handler.
func serve(t *testing.T, handler http.HandlerFunc) Runner {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return runnerOf(&Config{URL: server.URL, Allow: ownMachine})
}

func one(t *testing.T, r Runner, query string) *modelpb.QueryResult {
	t.Helper()
	results := r.Run(t.Context(), []*modelpb.ShiftQuery{{Check: 3, Query: query}})
	if len(results) != 1 || results[0].GetCheck() != 3 {
		t.Fatalf("got %v, want one result for check 3", results)
	}
	return results[0]
}

func wantError(t *testing.T, got *modelpb.QueryResult, want string) {
	t.Helper()
	if !strings.Contains(got.GetError(), want) {
		t.Errorf("got %v, want an error with %q", got, want)
	}
}

func write(t *testing.T, path, content string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestAQueryArrivesAsTextWithTheAgentsCenter(t *testing.T) {
	r := serve(t, func(w http.ResponseWriter, r *http.Request) {
		want := `a{center="hz-a",b="$centers&timeout=1h"} + 1`
		if got := r.PostFormValue("query"); got != want || r.URL.Path != "/prometheus/api/v1/query" || r.PostFormValue("timeout") != "120" {
			t.Errorf("got %v at %s, want %s", r.PostForm, r.URL, want)
		}
		fmt.Fprint(w, vector("0.98"))
	})
	r.Config.URL += "/prometheus/"
	if got := one(t, r, `a{center="$center",b="$centers&timeout=1h"} + 1`); got.GetValue() != 0.98 || got.GetError() != "" {
		t.Errorf("got %v, want 0.98", got)
	}
}

func TestARedirectIsNotFollowed(t *testing.T) {
	r := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/elsewhere" {
			t.Error("the redirect was followed")
			return
		}
		http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
	})
	wantError(t, one(t, r, "up"), "redirect (307)")
}

func TestAnEndlessAnswerIsCutOff(t *testing.T) {
	r := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		for err := error(nil); err == nil; {
			_, err = w.Write(make([]byte, 4096))
		}
	})
	wantError(t, one(t, r, "up"), "more than 65536 bytes")
}

func TestAServerThatNeverAnswersIsAnError(t *testing.T) {
	r := serve(t, func(http.ResponseWriter, *http.Request) { <-t.Context().Done() })
	r.within = 50 * time.Millisecond
	wantError(t, one(t, r, "up"), "didn't answer within 50ms")
}

func TestANameThatLeadsToARestrictedAddressIsNotDialed(t *testing.T) {
	for ip, want := range map[string]string{
		"127.0.0.1": "add 127.0.0.1/32 to allow", "169.254.169.254": "link-local or metadata", "192.0.2.1": "never connects",
	} {
		r := runnerOf(&Config{URL: "http://prometheus.invalid"})
		r.Network = &outbound.Network{
			Lookup: func(context.Context, string, string) ([]netip.Addr, error) {
				return []netip.Addr{netip.MustParseAddr(ip)}, nil
			},
			Connect: func(context.Context, string, string) (net.Conn, error) {
				return nil, errors.New("this dialer never connects")
			},
		}
		wantError(t, one(t, r, "up"), want)
	}
}

func TestTheFileAndTheCredentialsAreReadForEachRound(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); r.Header.Get("Authorization") != "Bearer right" && user+":"+password != "agent:right" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprint(w, vector("1"))
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	dir, r := t.TempDir(), runnerOf(nil)
	r.File = filepath.Join(dir, "prometheus.yaml")
	if got := r.Run(t.Context(), []*modelpb.ShiftQuery{{Query: "up"}}); got != nil {
		t.Errorf("without the file, got %v, want no results", got)
	}
	ca := write(t, filepath.Join(dir, "ca"), string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	secret := filepath.Join(dir, "secret")
	for _, step := range []struct{ fields, secret, want string }{
		{"tokenfile: x", "", `unknown field "tokenfile"`},
		{"", "", "certificate"},
		{"ca: " + secret, "right", "has no certificate"},
		{"ca: " + ca + "\ntokenFile: " + secret, "", "must have 1 to"},
		{"ca: " + ca + "\ntokenFile: " + secret, "wrong", "status 401: check the credentials"},
		{"ca: " + ca + "\ntokenFile: " + secret, "right\n", ""},
		{"ca: " + ca + "\nusername: agent\npasswordFile: " + secret, "right\n", ""},
	} {
		write(t, secret, step.secret)
		write(t, r.File, fmt.Sprintf("url: %s\nallow: [127.0.0.0/8, '::1/128']\n%s", server.URL, step.fields))
		got := one(t, r, "up")
		if wantError(t, got, step.want); step.want == "" && got.GetValue() != 1 {
			t.Errorf("%s: got %v, want 1", step.fields, got)
		}
	}
}

func TestAWrongConfigurationNamesItsField(t *testing.T) {
	for text, want := range map[string]string{
		`{}`:                                   `url: "" must be`,
		`{url: "ftp://p.invalid"}`:             "must be an HTTP or HTTPS address",
		`{url: "https://me:secret@p.invalid"}`: "url: must not contain @",
		`{url: "https://p.invalid?token=secret"}`:      "url: must not contain ?",
		`{url: "http://127.0.0.1:9090"}`:               "add 127.0.0.1/32 to allow",
		`{url: "http://p.invalid", ca: ca.crt}`:        "must begin with https://",
		`{url: "http://p.invalid", allow: ["::/0"]}`:   `allow[0]: "::/0"`,
		`{url: "http://p.invalid", username: me}`:      "username and passwordFile",
		`{url: "http://p", username: a, tokenFile: t}`: `tokenFile: "t" can't be combined`,
	} {
		err := process.ParseConfig("prometheus.yaml", []byte(text), &Config{})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}
