package sidecar

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"regexp"
	"slices"
	"sync"
	"time"

	"golang.org/x/net/netutil"

	"pentad.dev/pentad/unitization/guard"
	"pentad.dev/pentad/unitization/route"
)

const (
	// maxSessions limits the jobs that hold shards.
	maxSessions = 64
	// maxReport limits the body of a POST, in bytes. It has room for every shard.
	maxReport = 256 << 10
	// expireEvery is how often the shards of silent jobs are released.
	expireEvery = 200 * time.Millisecond
)

var sessionForm = regexp.MustCompile(`^[\w.-]{1,64}$`)

// jobs serves /v1/owned and /v1/check.
type jobs struct {
	guard *guard.Guard

	mu       sync.Mutex
	sessions map[string]*session
}

// session is one process of a job.
type session struct {
	lease *guard.Lease
	// answer is the id of the last answer. A report on an earlier one might release shards that the job has started again.
	answer string
}

// owned is the answer to a GET.
type owned struct {
	Answer  string `json:"answer"`
	Shards  []int  `json:"shards"`
	HoldsMs int64  `json:"holdsMs"`
	Stop    []int  `json:"stop"`
}

// run serves the callers that check accepts, until ctx ends.
func (j *jobs) run(ctx context.Context, socket net.Listener, check func(net.Conn) error) error {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/owned", withSession(j.grant))
	mux.HandleFunc("POST /v1/owned", withSession(j.release))
	mux.HandleFunc("POST /v1/check", j.checkMessage)
	server := &http.Server{Handler: mux, MaxHeaderBytes: 8 << 10, ReadTimeout: 10 * time.Second, WriteTimeout: 10 * time.Second}
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(netutil.LimitListener(checkedListener{socket, check}, maxConnections)) }()
	tick := time.NewTicker(expireEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			j.mu.Lock()
			maps.DeleteFunc(j.sessions, func(_ string, s *session) bool { return s.lease.Release(nil) == 0 })
			j.mu.Unlock()
		case err := <-ended:
			return err
		case <-ctx.Done():
			_ = server.Close()
			<-ended
			return nil
		}
	}
}

// checkedListener closes the connections that check refuses, so that other users can't take up the limit.
type checkedListener struct {
	net.Listener
	check func(net.Conn) error
}

// Accept implements net.Listener.
func (l checkedListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil || l.check(conn) == nil {
			return conn, err
		}
		_ = conn.Close()
	}
}

func withSession(handle func(w http.ResponseWriter, r *http.Request, name string)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		names := r.URL.Query()["session"]
		if len(names) != 1 || !sessionForm.MatchString(names[0]) {
			http.Error(w, fmt.Sprintf("session: %.80q: must be one name of 1 to 64 letters, digits and _.- that no other process uses, "+
				"as in /v1/owned?session=billing-5f3a9c", names), http.StatusBadRequest)
			return
		}
		handle(w, r, names[0])
	}
}

func (j *jobs) grant(w http.ResponseWriter, r *http.Request, name string) {
	answer, err := j.renew(name, r.URL.Query().Get("checksMarks") == "true")
	if err != nil {
		http.Error(w, err.Error(), http.StatusTooManyRequests)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(answer) // without an answer, the job stops when its time ends
}

func (j *jobs) renew(name string, checksMarks bool) (owned, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	s := j.sessions[name]
	if s == nil {
		if len(j.sessions) == maxSessions {
			return owned{}, fmt.Errorf("session: %q: %d sessions hold shards, which is the limit: let each process keep one name", name, maxSessions)
		}
		s = &session{lease: j.guard.NewLease()}
		j.sessions[name] = s
	}
	s.answer, s.lease.ChecksMarks = rand.Text(), checksMarks
	shards, stop, holds := s.lease.Renew()
	return owned{Answer: s.answer, Shards: shards, HoldsMs: holds.Milliseconds(), Stop: stop}, nil
}

func (j *jobs) release(w http.ResponseWriter, r *http.Request, name string) {
	answer, stopped, err := parseReport(http.MaxBytesReader(w, r.Body, maxReport))
	if err != nil {
		http.Error(w, fmt.Sprintf(`%.200s: the body must be like {"answer": "ID", "stopped": [7, 8]}, in at most %d bytes`, err, maxReport), http.StatusBadRequest)
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if s := j.sessions[name]; s != nil { // otherwise it holds nothing here
		if s.answer != answer {
			http.Error(w, fmt.Sprintf("answer: %.40q: is not the last answer to this session: ask again, and report with that one", answer), http.StatusConflict)
			return
		}
		s.lease.Release(stopped)
	}
	w.WriteHeader(http.StatusNoContent)
}

func parseReport(body io.Reader) (answer string, stopped map[int]bool, _ error) {
	var report struct {
		Answer string `json:"answer"`
		// As an int, null would be shard 0.
		Stopped []json.RawMessage `json:"stopped"`
	}
	if err := decodeObject(body, &report); err != nil {
		return "", nil, err
	}
	if report.Answer == "" {
		return "", nil, errors.New("answer: is required")
	}
	stopped = map[int]bool{}
	for i, text := range report.Stopped {
		shard, err := route.ParseShard(string(text), route.MaxShards)
		if err != nil {
			return "", nil, fmt.Errorf("stopped[%d]: %w", i, err)
		}
		stopped[shard] = true
	}
	return report.Answer, stopped, nil
}

// decodeObject reads exactly one JSON object without unknown fields.
func decodeObject(body io.Reader, object any) error {
	decoder := json.NewDecoder(body)
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(object); err != nil {
		return err
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return errors.New("there is text after the object")
	}
	return nil
}

func (j *jobs) names() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Sorted(maps.Keys(j.sessions))
}
