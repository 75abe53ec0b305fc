package registry

import (
	"fmt"
	"path"
	"runtime"
	"strings"
)

// Guard calls f, and turns its panic into an error, so that one registry can't end the agent. An adapter uses it in each goroutine that
// handles the registry's answers.
func Guard(f func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("the adapter has a bug: %v (at %s)", cause, panickedAt())
		}
	}()
	return f()
}

// Guarded returns a function that calls Guard, for an errgroup.
func Guarded(f func() error) func() error { return func() error { return Guard(f) } }

// panickedAt returns the innermost calls of a panic, such as "decode.go:12, watch.go:80". Only a deferred function may call it.
func panickedAt() string {
	var places []string
	for skip := 2; len(places) < 4; skip++ {
		pc, file, line, ok := runtime.Caller(skip)
		if !ok {
			break
		}
		if !strings.HasPrefix(runtime.FuncForPC(pc).Name(), "runtime.") {
			places = append(places, fmt.Sprintf("%s:%d", path.Base(file), line))
		}
	}
	return strings.Join(places, ", ")
}
