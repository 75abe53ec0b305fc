package doctor

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/control/checkup"
)

const collectsIn = 30 * time.Second

// bundle has the files of an archive. All pass through add, which removes secrets.
type bundle struct {
	mu      sync.Mutex
	files   map[string][]byte
	missing []string
}

func collect(ctx context.Context, e estate, r *report) *bundle {
	b := &bundle{files: map[string][]byte{}}
	findings, err := json.Marshal(r)
	b.add("findings.json", answer{body: findings, err: err})
	b.add("status.txt", answer{body: []byte(e.Text)})
	source := "No server answered."
	if e.Best == nil {
		b.add("objects", answer{err: errors.New("no server gave its status")})
	}
	var asking sync.WaitGroup
	for i, s := range e.servers {
		dir := fmt.Sprintf("servers/%d-%s/", i+1, url.QueryEscape(s.name)) // a copy of a server has the same name
		b.add(dir+"status.json", s.statusAnswer)
		b.add(dir+"checkup.json", s.checkupAnswer)
		asking.Go(func() { b.add(dir+"log.txt", s.post(ctx, checkup.LogPath, nil)) })
		if &s.status != e.Best {
			continue
		}
		source = fmt.Sprintf("The objects are those of server %s, at revision %d or later. No quorum has confirmed that they are the newest.", s.name, s.status.Revision)
		for name, path := range lists() {
			asking.Go(func() {
				b.add("objects/"+name+".json", ask(ctx, collectsIn, s.at, http.MethodGet, path+"?resourceVersion=0", nil))
			})
		}
	}
	asking.Wait()
	slices.Sort(b.missing)
	b.add("README.txt", answer{body: fmt.Appendf(nil, "%s\nEach log has the newest lines since its server's start.\n%s marks what may have been secret.\n\n%d missing:\n%s\n",
		source, removed, len(b.missing), strings.Join(b.missing, "\n"))})
	return b
}

// lists returns the path of each kind's list.
func lists() map[string]string {
	all := map[string]string{"events": "/api/v1/events"}
	for _, kind := range v1alpha1.Kinds() {
		plural := v1alpha1.Describe(kind).Called().Plural
		all[plural] = "/apis/" + v1alpha1.GroupVersion.String() + "/" + plural
	}
	return all
}

func (b *bundle) add(name string, a answer) {
	if a.err == nil && strings.HasSuffix(name, ".json") {
		a.body, a.err = redactJSON(a.body)
	} else if a.err == nil {
		a.body = []byte(redactText(string(a.body)))
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if a.err != nil {
		b.missing = append(b.missing, name+": "+a.err.Error())
		return
	}
	b.files[name] = a.body
}

func (b *bundle) write(out io.Writer, now time.Time) error {
	zipped := gzip.NewWriter(out)
	archive := tar.NewWriter(zipped)
	for _, name := range slices.Sorted(maps.Keys(b.files)) {
		header := &tar.Header{Name: "pentad-bundle/" + name, Mode: 0o600, Size: int64(len(b.files[name])), ModTime: now.Truncate(time.Second)}
		if err := archive.WriteHeader(header); err != nil {
			return err
		}
		if _, err := archive.Write(b.files[name]); err != nil {
			return err
		}
	}
	return errors.Join(archive.Close(), zipped.Close())
}

func (r *report) bundled(path string, missing []string) {
	if t := r.on("bundle", path); len(missing) > 0 {
		t.add(unknown, fmt.Sprintf("written, but %d files are missing", len(missing)), "its README.txt says which and why; get missing logs with journalctl or kubectl logs")
	} else {
		t.ok("written, and nothing is missing")
	}
}
