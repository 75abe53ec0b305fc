//go:build linux && e2e

package browser

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// markup adds elements to a page that fails to escape it.
const markup = `"'><script>injected()</script><img id=injected>`

func (p *tab) seeAsText(text string) {
	p.Helper()
	p.see("main", text)
	p.lacks("body script, #injected")
}

func TestTextStaysText(t *testing.T) {
	long := markup + strings.Repeat("x", 10<<10)
	e := startEstate(t, oneCenter)
	p := openBrowser(t, e.link)

	// Objects can't have such a name. The error of a registry file quotes it, and arrives in a live update.
	p.open("/services/assets")
	e.writeRegistry(fmt.Sprintf("services: [{name: %q, ports: [{name: http, port: 80}], instances: []}]", long))
	p.seeAsText(markup)
	p.audit()
	p.auditScreens(func() { p.lacks("body script, #injected") })

	for _, path := range []string{"/", "/services", "/stores", "/key"} {
		p.open(path + "?q=" + url.QueryEscape(long))
		p.wait(`document.querySelector("[name=q]").value == %q`, long)
		p.lacks("body script, #injected")
		p.audit()
	}
	for _, path := range []string{"/applications/", "/sale/", "/recovery/plans/", "/recovery/runs/"} {
		p.wantStatus(http.StatusNotFound, chromedp.Navigate(p.home+path+url.PathEscape(long)))
		p.seeAsText(markup)
	}
	p.audit()
}

func TestStrangersAndViewersAreRefused(t *testing.T) {
	const pause = "/applications/shop/pause"
	e := startEstate(t, oneCenter)
	e.addSilentRollout()
	p := openBrowser(t, e.link)
	p.follow(to("/applications"), to("/applications/shop"), to(pause))
	shown := eval[string](p, `document.querySelector("[name=shown]").value`)
	// post sends the valid confirmation from the page that a tab shows.
	post := func(from *tab, want int64) {
		form := fmt.Sprintf(`<form method=post action=%q><button id=send name=shown value=%q>Send</button></form>`, from.home+pause, shown)
		eval[bool](from, `document.body.insertAdjacentHTML("afterbegin", %q), true`, form)
		from.reach("#send")
		from.wantStatus(want, chromedp.KeyEvent(kb.Enter))
	}

	p.wantStatus(http.StatusOK, chromedp.Navigate(servePage(t, "<p>Another port is the same site, so the cookie is sent.")))
	post(p, http.StatusForbidden)
	p.see("body", "cross-origin")
	p.wantStatus(http.StatusForbidden, chromedp.Navigate(strings.Replace(p.home, "127.0.0.1", "rebound.test", 1)+"/"))
	p.see("body", "only at a loopback address")

	link, _ := serve(t, "console", "--kubeconfig", e.addOperator("wall", "pentad:viewers"))
	viewer := openBrowser(t, link)
	for _, path := range append(viewer.screens(), "/applications/shop") {
		viewer.open(path)
		viewer.see("#banner", "read-only")
		viewer.lacks("a.action")
	}
	viewer.see(".action:disabled", "Pause")
	post(viewer, http.StatusForbidden)
	viewer.see("main", "not allowed")
	for _, stolen := range []string{e.link, p.home + "/"} {
		viewer.wantStatus(http.StatusForbidden, chromedp.Navigate(stolen))
		viewer.see("body", "works only once")
	}

	p.open("/")
	post(p, http.StatusOK) // a second pause would be a conflict
	p.see("#verdict", "Paused")
}
