package mysql

import (
	"cmp"
	"context"
	"time"
)

const (
	// spareCount is the number of idle connections that the driver keeps: two for a step, one for Status, and one for Inspect. MariaDB
	// itself reserves only one connection for all administrators, and a replica may hold it.
	spareCount = 4
	// spareSchema is the default database of spare connections, by which a fence leaves them alone.
	spareSchema = "pentad"
)

// keepSpares replaces the spare connections that are missing or broken, as far as the server has room.
func (d *Driver) keepSpares(ctx context.Context) {
	for range len(d.spares) {
		if s := d.borrow(ctx, ""); s != nil {
			s.close()
		}
	}
	for range spareCount - len(d.spares) {
		s, err := d.dialLocal(ctx, spareSchema)
		if err != nil {
			return
		}
		d.giveBack(s)
	}
}

// borrow returns a spare connection that works, or nil. Closing it gives it back.
func (d *Driver) borrow(ctx context.Context, schema string) *session {
	for ctx.Err() == nil {
		select {
		case s := <-d.spares:
			if s.exec(ctx, "USE "+cmp.Or(schema, spareSchema)) == nil {
				s.release = d.giveBack
				return s
			}
			s.Close()
		default:
			return nil
		}
	}
	return nil
}

func (d *Driver) giveBack(s *session) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if s.script(ctx, "USE "+spareSchema, "SET wait_timeout = 86400, lock_wait_timeout = DEFAULT") == nil {
		select {
		case d.spares <- s:
			return
		default:
		}
	}
	s.Close()
}

// Close implements fence.Database.
func (d *Driver) Close() {
	for {
		select {
		case s := <-d.spares:
			s.Close()
		default:
			return
		}
	}
}
