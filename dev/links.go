package dev

import (
	"context"
	"io"
	"net"
	"sync"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/cut"
)

// links lets cuts of the network apply to gateways. Envoy has no dialer that follows the file of cuts. So the registry has the address
// of a link for each of the shop's cells, and the link dials the cell for its caller. It recognizes a gateway by its source address.
//
// Unlike a dead machine's port, the link to a dead cell accepts a connection before it closes it.
type links struct {
	stop    context.CancelFunc
	running sync.WaitGroup
	// cuts contains the dialer of each gateway, by source address. Other callers get nil, which is never cut.
	cuts map[string]*cut.Cut
}

// openLinks starts the links. The file of cuts must exist. The caller must close them, also after an error.
func (s *Site) openLinks() error {
	ctx, stop := context.WithCancel(context.Background())
	l := &links{stop: stop, cuts: map[string]*cut.Cut{}}
	s.links = l
	for _, g := range s.shop.Gateways {
		c, err := cut.Open(s.CutFile(), g.Place)
		if err != nil {
			return err
		}
		l.cuts[g.source] = c
		l.running.Go(func() { _ = c.Run(ctx, s.cfg.Log) }) // it logs its problems
	}
	for _, cell := range s.shop.cells() {
		listener, err := listenPatiently(cell.link)
		if err != nil {
			return process.Usagef("can't bind port %s of the link to cell %s, another process may use it: %w", cell.link, cell.Name, err)
		}
		l.running.Go(func() {
			<-ctx.Done()
			_ = listener.Close()
		})
		l.running.Go(func() {
			for in, err := listener.Accept(); err == nil; in, err = listener.Accept() {
				l.running.Go(func() { l.carry(ctx, in, cell.Address) })
			}
		})
	}
	return nil
}

// carry copies between a caller and a cell until one of them closes, or ctx ends.
func (l *links) carry(ctx context.Context, in net.Conn, cell string) {
	defer in.Close()
	out, err := l.cuts[in.RemoteAddr().(*net.TCPAddr).IP.String()].Dial(ctx, cell)
	if err != nil {
		return
	}
	defer out.Close()
	ctx, ended := context.WithCancel(ctx)
	defer ended()
	l.running.Go(func() { _, _ = io.Copy(in, out); ended() })
	l.running.Go(func() { _, _ = io.Copy(out, in); ended() })
	<-ctx.Done()
}

// close returns when all links have ended. l may be nil.
func (l *links) close() {
	if l != nil {
		l.stop()
		l.running.Wait()
	}
}
