package autoscaling

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"pentad.dev/pentad/federation/model/modelpb"
)

const discovery = "/apis/external.metrics.k8s.io/v1beta1"

func metricAt(selector string) string {
	return discovery + "/namespaces/shop/pentad_planned_calls_per_second?labelSelector=" + url.QueryEscape(selector)
}

// request sends a GET. refusal is the result of the check of the client's certificate.
func request(load Load, refusal error, path string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
	r.TLS = &tls.ConnectionState{}
	API{Load: load, Verify: func([]*x509.Certificate) error { return refusal }}.handler().ServeHTTP(w, r)
	return w
}

func TestAnUnknownLoadIsAnErrorAndNeverZero(t *testing.T) {
	known, unknown := loadOf(t, map[string]*modelpb.Shift{"sale": plan("hz-a", 900, 2)}), loadOf(t, nil)
	for _, c := range []struct {
		load Load
		path string
		code int
		want string
	}{
		{known, metricAt("service=catalog"), 200, `"value":"450"`},
		{known, metricAt("service in (catalog.shop)"), 200, `"value":"450"`},
		{known, metricAt("service=orders"), 200, `"value":"0"`},
		{known, metricAt("service=ordres"), 404, `unknown service \"ordres.shop\": cluster k8s doesn't export it`},
		{known, metricAt(""), 400, "must name one service"},
		{known, metricAt("service="), 400, "must name one service"},
		{known, metricAt("service!=orders"), 400, "must name one service"},
		{known, metricAt("service in (orders,catalog)"), 400, "must name one service"},
		{known, metricAt("service=orders,center=hz-a"), 400, "must name one service"},
		{known, metricAt(strings.Repeat("a", 2000)), 400, "has 2000 bytes"},
		{known, discovery + "/namespaces/shop/queue_length", 404, "only GET of the external metric pentad_planned_calls_per_second"},
		{unknown, metricAt("service=orders"), 503, errNoIntent.Error()},
		{unknown, discovery, 200, `"kind":"APIResourceList"`},
	} {
		if got := request(c.load, nil, c.path); got.Code != c.code || !strings.Contains(got.Body.String(), c.want) {
			t.Errorf("%.200s: got %d %s, want %d with %s", c.path, got.Code, got.Body, c.code, c.want)
		}
	}
}

func TestOtherCallersThanTheAPIServerAreRefusedOnEveryPath(t *testing.T) {
	for _, path := range []string{discovery, metricAt("service=orders"), "/"} {
		if got := request(loadOf(t, map[string]*modelpb.Shift{}), errors.New("unknown authority"), path); got.Code != http.StatusUnauthorized {
			t.Errorf("%s: got %d %s, want 401", path, got.Code, got.Body)
		}
	}
}

// checkSelected fails unless a selector is refused, or yields a service that it spells out.
func checkSelected(t *testing.T, text string) {
	service, err := selected("shop", text)
	if err == nil && (!strings.Contains(text, ServiceLabel) || !strings.Contains(text, strings.TrimSuffix(service, ".shop"))) {
		t.Errorf("%q selects %q", text, service)
	}
}

func TestASelectorYieldsOnlyAServiceThatItNames(t *testing.T) {
	random, words := rand.New(rand.NewPCG(1, 2)), []string{"service", "service=", "=", "!=", "!", " in (", " notin (", ")", ",", "orders", ".pay"}
	for range 20000 {
		text := ""
		for range random.IntN(6) {
			text += words[random.IntN(len(words))]
		}
		checkSelected(t, text)
	}
}

func FuzzSelector(f *testing.F) {
	f.Add("service=catalog")
	f.Add("service in (catalog.shop),center!=hz-a")
	f.Fuzz(checkSelected)
}
