// Package child runs a program, and ends all its processes.
//
//	pentad run ──▶ init process ──▶ program ──▶ whatever it starts
//
// The init process is this same executable. It adopts the program's orphans, passes signals on, and kills everything below it when its
// parent closes a pipe or dies. That needs the init process to run. An isolated program doesn't depend on it: the init process is then
// process 1 of a PID namespace, and the kernel kills the namespace when the parent dies. See pid_namespaces(7). In a container, Contain
// gives the same guarantee.
package child

import "errors"

// ErrNoIsolation means that this process may not create a PID namespace.
var ErrNoIsolation = errors.New("this user can't create a PID namespace")

// Spec describes a program.
type Spec struct {
	// Command is the program and its arguments.
	Command []string
	// Env is added to this process's environment.
	Env []string
	// Isolate runs the program in a PID namespace. Without CAP_SYS_ADMIN, it also gets a user namespace, in which setuid programs don't work.
	Isolate bool
	// Contained says that Contain has returned true. The program then needs no namespace of its own.
	Contained bool
}
