package mysql

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"

	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// endSize is how many bytes ends keeps of each end.
const endSize = 2048

// ends keeps the start and the end of a stream.
type ends struct{ head, tail []byte }

func (e *ends) Write(p []byte) (int, error) {
	e.head = append(e.head, p[:min(len(p), endSize-len(e.head))]...)
	e.tail = append(e.tail, p[max(0, len(p)-endSize):]...)
	e.tail = e.tail[max(0, len(e.tail)-endSize):]
	return len(p), nil
}

// program is a child process of a step.
type program struct {
	*exec.Cmd
	stderr *ends
}

// program returns a command that holds the step's lock (rule 24 of stores). It ends with the context, together with its children.
func (r *run) program(ctx context.Context, name string, args ...string) program {
	p := program{family.Command(ctx, r.Lock, name, args...), &ends{}}
	p.Dir, p.Stderr = r.site.Folder, p.stderr
	return p
}

func (p program) kill() error { return p.Cancel() }

// explain adds the program's last messages to its error.
func (p program) explain(err error) error {
	if err == nil {
		return nil
	}
	said := bytes.TrimSpace(p.stderr.tail)
	return fmt.Errorf("%s: %w: %q", filepath.Base(p.Args[0]), err, said[max(0, len(said)-400):])
}

// pipe sends the output of one program to another, and reports the progress. Both must end with the status 0.
func (r *run) pipe(from, to program) (*ends, error) {
	in, err := to.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := to.Start(); err != nil {
		return nil, err
	}
	seen := &ends{}
	out, err := from.StdoutPipe()
	if err == nil {
		err = from.Start()
	}
	if err == nil {
		var size int64
		for err == nil {
			var n int64
			n, err = io.CopyN(io.MultiWriter(in, seen), out, 8<<20)
			size += n
			r.Doing("copy", fmt.Sprintf("%d MB", size/1e6))
		}
		if err = unlessEnd(err); err != nil {
			_ = from.kill()
		}
		err = errors.Join(err, from.explain(from.Wait()))
	}
	_ = in.Close()
	return seen, errors.Join(to.explain(to.Wait()), err)
}

func missingPrograms(names ...string) (obstacles []string) {
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			obstacles = append(obstacles, fmt.Sprintf("the program %s is missing: install it, or add its folder to the keeper's PATH", name))
		}
	}
	return obstacles
}
