package console

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"time"

	"golang.org/x/text/language"
	"golang.org/x/text/message"
	"golang.org/x/text/message/catalog"
)

const english, chinese = "en", "zh-Hans"

// languages has the translations of all screens. The English text is the key.
type languages struct {
	chinese map[string]string
	catalog *catalog.Builder
}

func loadLanguages() (languages, error) {
	l := languages{catalog: catalog.NewBuilder()}
	names, _ := fs.Glob(files, "locales/*.zh.json") // the pattern is valid
	for _, name := range names {
		content, _ := files.ReadFile(name)
		if err := json.Unmarshal(content, &l.chinese); err != nil {
			return l, fmt.Errorf("console: read %s: %w", name, err)
		}
	}
	for key, text := range l.chinese {
		if err := l.catalog.SetString(language.SimplifiedChinese, key, text); err != nil {
			return l, fmt.Errorf("console: translate %q: %w", key, err)
		}
	}
	return l, nil
}

func (l languages) printer(tag string) *message.Printer {
	return message.NewPrinter(language.Make(tag), message.Catalog(l.catalog))
}

// msg marks a text that Word translates later, so that the test for missing translations finds it.
func msg(text string) string { return text }

// T translates and formats a text, which must be a literal. Numbers get separators for thousands.
func (v *view) T(text string, args ...any) string { return v.printer.Sprintf(text, args...) }

// Word translates a word of the API, such as a phase, or a text from msg. An unknown word stays as it is.
func (v *view) Word(word string) string {
	if translated, ok := v.console.languages.chinese[word]; ok && v.language == chinese {
		return translated
	}
	return word
}

// Time formats a date and a time in the user's zone.
func (v *view) Time(t time.Time) string { return v.formatTime(t, "2006-01-02 15:04:05 MST") }

// Clock formats a time of day in the user's zone.
func (v *view) Clock(t time.Time) string { return v.formatTime(t, time.TimeOnly) }

func (v *view) formatTime(t time.Time, layout string) string {
	if t.IsZero() {
		return v.T("Unknown")
	}
	return t.In(v.zone).Format(layout)
}

// Ago says how long ago t was.
func (v *view) Ago(t time.Time) string {
	if t.IsZero() {
		return v.T("Unknown")
	}
	since := max(0, v.Now.Sub(t)).Truncate(time.Second)
	if since >= time.Minute && since < time.Hour {
		return v.T("%s ago", v.T("%d min", int(since.Minutes())))
	}
	return v.T("%s ago", v.Duration(since))
}

// Duration formats a duration with two or three digits that matter.
func (v *view) Duration(d time.Duration) string {
	switch seconds := int(d.Seconds()); {
	case d >= 48*time.Hour:
		return v.T("%d days", seconds/86400)
	case d >= time.Hour:
		return v.T("%d h %d min", seconds/3600, seconds/60%60)
	case d >= time.Minute && seconds%60 == 0:
		return v.T("%d min", seconds/60)
	case d >= time.Minute:
		return v.T("%d min %d s", seconds/60, seconds%60)
	case d%time.Second == 0:
		return v.T("%d s", seconds)
	case d >= time.Second:
		return v.T("%.1f s", d.Seconds())
	case d < time.Millisecond:
		return "< " + v.T("%d ms", 1)
	}
	return v.T("%d ms", d.Round(time.Millisecond).Milliseconds())
}
