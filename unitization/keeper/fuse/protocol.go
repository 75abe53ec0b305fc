package fuse

import (
	"encoding/json"
	"errors"
	"syscall"
	"time"

	"pentad.dev/pentad/process"
)

// This file is the protocol between the fuse and a keeper: lines of JSON over two pipes. A fuse outlives upgrades, so the keeper may be of
// another release. Both sides ignore unknown fields. A change that a fuse must understand needs a new version, and later keepers must go on
// speaking the older ones.

// version is the version of the protocol.
const version = 1

// pipesVariable tells a keeper the first of three file descriptors: for its calls, for the replies, and of its own program.
const pipesVariable = "PENTAD_FUSE_FD"

// The operations. A keeper begins with the first four, in this order.
const (
	opHello    = "hello"
	opTakeOver = "takeOver"
	opAttach   = "attach"
	opReady    = "ready"
	opFail     = "fail"
	opNews     = "news"
	opRemember = "remember"
	opSet      = "set"
	opStart    = "start"
	opWait     = "wait"
	opVerify   = "verify"
	opStop     = "stop"
	opCancel   = "cancel"
)

// call is a message from a keeper. It gets one reply with the same ID, unless that is 0. opCancel has the ID of the call that it ends.
type call struct {
	ID      uint64            `json:"id,omitempty"`
	Op      string            `json:"op"`
	Version int               `json:"version,omitempty"`
	Fixed   map[string]string `json:"fixed,omitempty"`
	Folder  string            `json:"folder,omitempty"`
	DataDir string            `json:"dataDir,omitempty"`
	Note    Note              `json:"note,omitzero"`
	// Timer is a time on CLOCK_BOOTTIME. 0 stops the timer.
	Timer   time.Duration  `json:"timer,omitempty"`
	Command []string       `json:"command,omitempty"`
	PID     int            `json:"pid,omitempty"`
	Signal  syscall.Signal `json:"signal,omitempty"`
	Failure *failure       `json:"failure,omitempty"`
}

// reply is a message from the fuse.
type reply struct {
	ID      uint64        `json:"id"`
	Welcome Welcome       `json:"welcome,omitzero"`
	News    News          `json:"news,omitzero"`
	Note    Note          `json:"note,omitzero"`
	Timer   time.Duration `json:"timer,omitempty"`
	PID     int           `json:"pid,omitempty"`
	Expired bool          `json:"expired,omitempty"`
	Stopped bool          `json:"stopped,omitempty"`
	Failure *failure      `json:"failure,omitempty"`
}

// Welcome is what a keeper learns before it takes over.
type Welcome struct {
	// Version is the version of the protocol that the fuse speaks.
	Version int `json:"version"`
	// Config is the content of the configuration file at the start, or at the last reload.
	Config []byte `json:"config"`
	// Replaces says that this keeper comes from a reload. If it fails before TakeOver, the running keeper goes on.
	Replaces bool `json:"replaces,omitempty"`
	// PID is the server's process, or 0. Armed says that this server has a deadline. Like Note, they may change until TakeOver returns.
	PID   int  `json:"pid,omitempty"`
	Armed bool `json:"armed,omitempty"`
	Note  Note `json:"note,omitzero"`
}

// Note is what a keeper leaves with the fuse.
type Note struct {
	// Data is for the next keeper. The fuse doesn't read it.
	Data json.RawMessage `json:"data,omitempty"`
	// Shutdown is the signal by which the fuse stops the server cleanly if no keeper does.
	Shutdown syscall.Signal `json:"shutdown,omitempty"`
}

// News is a message for the keeper in charge.
type News struct {
	// Leave says that a new keeper waits. This one should call Fail soon. The fuse kills it after LeaveLimit.
	Leave bool `json:"leave,omitempty"`
	// ReloadFailure says why the last reload has failed.
	ReloadFailure string `json:"reloadFailure,omitempty"`
}

// failure is an error in a message. It keeps only the text, and whether the error is a process.UsageError or ErrExpired.
type failure struct {
	Text    string `json:"text"`
	Usage   bool   `json:"usage,omitempty"`
	Expired bool   `json:"expired,omitempty"`
}

func (f *failure) Error() string        { return f.Text }
func (f *failure) Is(target error) bool { return f.Expired && target == ErrExpired }

func failureOf(err error) *failure {
	if err == nil {
		return nil
	}
	_, usage := errors.AsType[*process.UsageError](err)
	return &failure{Text: err.Error(), Usage: usage, Expired: errors.Is(err, ErrExpired)}
}

func (f *failure) err() error {
	switch {
	case f == nil:
		return nil
	case f.Usage:
		return &process.UsageError{Err: f}
	}
	return f
}
