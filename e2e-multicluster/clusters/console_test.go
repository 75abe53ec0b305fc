//go:build linux && e2e

package clusters

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"pentad.dev/pentad/e2e-multicluster/estate"
	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/internal/presentation/console"
)

func TestTheConsoleSteersARollout(t *testing.T) {
	const page = "/applications/settings"
	place := estate.Places()[0]
	d := deploy(t, 1, place)
	handler, err := console.New(d.api, "")
	d.must(err)
	defer handler.Close()
	request := func(method, path string, form url.Values) *httptest.ResponseRecorder {
		w, r := httptest.NewRecorder(), httptest.NewRequest(method, path, strings.NewReader(form.Encode()))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		handler.ServeHTTP(w, r)
		return w
	}
	see := func(path, want string) (match []string) {
		t.Helper()
		d.must(kube.Until(d.within(), func() error {
			got := request(http.MethodGet, path, nil).Body.String()
			if match = regexp.MustCompile(want).FindStringSubmatch(got); match == nil {
				return fmt.Errorf("%s lacks %s:\n%s", path, want, got)
			}
			return nil
		}))
		return match
	}
	choose := func(action, wantVerdict, wantVersion string) {
		t.Helper()
		path := page + "/" + action
		see(page, `href="`+path+`"`)
		form := url.Values{"shown": {see(path, `name="shown" value="([^"]*)"`)[1]}, "reason": {"<b>slow"}}
		if got := request(http.MethodPost, path, form); got.Header().Get("Location") != page {
			t.Fatalf("%s: got %d, %v: %s", action, got.Code, got.Header(), got.Body)
		}
		see(page, `role="status">`+wantVerdict+"<")
		if got := d.member(place.Center, "", "get configmap settings -o jsonpath={.data.version}"); got != wantVersion {
			t.Fatalf("after %s, the cluster has %q, want %q", action, got, wantVersion)
		}
	}

	const objects = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\ndata:\n  version: "
	d.declare("settings", "placement: {}\nrollout: {steps: [{in: {}, approval: true}]}")
	d.release("settings", objects+"one")
	choose("approve", "Ready", "one")
	d.release("settings", objects+"two")
	choose("pause", "Paused", "one")
	choose("resume", "Waits for approval", "one")
	choose("approve", "Ready", "two")
	see("/applications", "All applications are ready.*<b>#2</b>")
	choose("rollback", "RolledBack", "one")
	see(page, "&lt;b&gt;slow")
	choose("retry", "Waits for approval", "one")
}
