package console

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"regexp"
	"strings"
	"sync"
	"testing"
)

func TestOnlyABrowserWithALinkGetsIn(t *testing.T) {
	local, err := Listen(newFixture(t).api, "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		if err := local.Run(t.Context()); err != nil {
			t.Error(err)
		}
	})
	newBrowser := func() *http.Client {
		jar, _ := cookiejar.New(nil)
		return &http.Client{Jar: jar, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	}
	call := func(what string, want int, browser *http.Client, method, url string, header http.Header) string {
		t.Helper()
		request, _ := http.NewRequestWithContext(t.Context(), method, url, nil)
		if header != nil {
			request.Header, request.Host = header, header.Get("Host")
		}
		response, err := browser.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		if response.StatusCode != want || response.Header.Get("Content-Security-Policy") != contentPolicy {
			t.Errorf("%s: got %d with %v, want %d", what, response.StatusCode, response.Header, want)
		}
		if want == http.StatusForbidden && strings.Contains(string(body), local.console.base) {
			t.Errorf("%s: the refusal has the secret path", what)
		}
		return string(body)
	}
	first, second, link := newBrowser(), newBrowser(), local.Link()
	root := "http://" + local.listener.Addr().String()
	home := root + local.console.base

	call("no token", 403, first, "GET", root, nil)
	call("a wrong Host", 403, first, "GET", link, http.Header{"Host": {"other.invalid"}})
	call("a prefetch", 403, first, "GET", link, http.Header{"Sec-Purpose": {"prefetch"}})
	call("the link", 303, first, "GET", link, nil)
	call("the cookie", 200, first, "GET", home+"/assets/console.js", nil)
	call("outside the cookie's path", 403, first, "GET", root+"/stores", nil)
	call("a reused link", 403, second, "GET", link, nil)
	call("no cookie", 403, second, "GET", home+"/assets/console.js", nil)
	call("another port", 403, first, "POST", home+"/link", http.Header{"Sec-Fetch-Site": {"same-site"}})
	call("another origin", 403, first, "POST", home+"/link", http.Header{"Origin": {"http://other.invalid"}})
	page := call("asking for a link", 200, first, "POST", home+"/link", nil)
	call("the second link", 303, second, "GET", regexp.MustCompile(`http://[^<]*token=\w+`).FindString(page), nil)
	call("the second browser", 200, second, "GET", home+"/assets/console.js", nil)
}

func TestOnlyLoopbackHostsAreAccepted(t *testing.T) {
	for host, want := range map[string]bool{"127.0.0.1": true, "::1": true, "localhost": true, "": false, "0.0.0.0": false, "127.0.0.1.invalid": false} {
		if got := isLoopback(host); got != want {
			t.Errorf("%q: got %v, want %v", host, got, want)
		}
	}
}
