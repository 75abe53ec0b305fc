//go:build unix

package port

import "syscall"

// bind binds a TCP or UDP socket until release is called. A TCP socket then admits listeners.
func bind(kind, number int, shared bool) (release func(), err error) {
	syscall.ForkLock.RLock() // so that no child inherits the socket
	socket, err := syscall.Socket(syscall.AF_INET, kind, 0)
	if err == nil {
		syscall.CloseOnExec(socket)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, err
	}
	release = func() { _ = syscall.Close(socket) }

	share := func() error { return syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) }
	if shared {
		err = share()
	}
	if err == nil {
		err = syscall.Bind(socket, &syscall.SockaddrInet4{Addr: host.As4(), Port: number})
	}
	if err == nil && kind == syscall.SOCK_STREAM {
		err = share()
	}
	if err != nil {
		release()
		return nil, err
	}
	return release, nil
}
