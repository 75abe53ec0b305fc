package console

import (
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"
	_ "time/tzdata" // the machine may have no time zones

	"golang.org/x/text/language"
)

const preferencesCookie = "pentad-preferences"

// preferences are what a user chooses for one browser.
type preferences struct {
	language string
	zone     *time.Location
	// theme is light, dark, or empty for the system's.
	theme string
}

// preferencesOf returns the preferences in the request's cookie. The defaults are the browser's language and UTC.
func preferencesOf(r *http.Request) preferences {
	var saved url.Values
	if cookie, err := r.Cookie(preferencesCookie); err == nil {
		saved, _ = url.ParseQuery(cookie.Value) // what is malformed gets its default
	}
	p := preferences{language: saved.Get("language"), zone: time.UTC, theme: saved.Get("theme")}
	if p.language != english && p.language != chinese {
		p.language = acceptedLanguage(r.Header.Get("Accept-Language"))
	}
	if zone, err := time.LoadLocation(saved.Get("zone")); err == nil {
		p.zone = zone
	}
	return p
}

func acceptedLanguage(header string) string {
	tags, _, _ := language.ParseAcceptLanguage(header)
	for _, tag := range tags {
		switch base, _ := tag.Base(); base.String() {
		case "zh":
			return chinese
		case "en":
			return english
		}
	}
	return english
}

func (c *Console) savePreferences(w http.ResponseWriter, r *http.Request) {
	zone := strings.TrimSpace(r.PostForm.Get("zone"))
	if _, err := time.LoadLocation(zone); err != nil {
		v := c.newView(r, screen{})
		v.fail(w, refuse(http.StatusUnprocessableEntity, v.T("The time zone %q is unknown. Use a name such as Asia/Shanghai or UTC.", zone)))
		return
	}
	saved := url.Values{"zone": {zone}, "language": {r.PostForm.Get("language")}, "theme": {r.PostForm.Get("theme")}}
	// The cookie has no secret. With the path "/", it also applies to the next console on this machine.
	http.SetCookie(w, &http.Cookie{
		Name: preferencesCookie, Value: saved.Encode(), Path: "/", MaxAge: 365 * 24 * 60 * 60, HttpOnly: true, SameSite: http.SameSiteLaxMode,
	})
	back := url.URL{Path: c.base + path.Clean("/"+r.PostForm.Get("path")), RawQuery: r.PostForm.Get("query")}
	http.Redirect(w, r, back.String(), http.StatusSeeOther)
}
