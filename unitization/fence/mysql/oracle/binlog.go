package oracle

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// Each event of a binlog begins with its time (4 bytes), type (1), server_id (4), size (4), the next position (4) and flags (2). The bodies
// are described in MySQL's source documentation, under Gtid_event and Table_map_event.
const (
	binlogMagic = "\xfebin"
	headerSize  = 19

	stopEvent, rotateEvent, formatEvent, tableMapEvent = 3, 4, 15, 19
	gtidEvent, anonymousEvent, taggedEvent             = 33, 34, 42
)

var errNoBinlog = errors.New("the file is encrypted or damaged")

// transaction is a GTID event with the events up to the next one.
type transaction struct {
	// uuid is empty if the GTID has a tag, which the scanner doesn't decode.
	uuid     string
	number   uint64
	serverID uint32
	// committed is the time of the commit at the server that first wrote it.
	committed time.Time
	// head is the size of the start of the file that describes its format.
	file               string
	head, offset, size int64
	// token and data say whether it changes rows of pentad.token, and of other tables.
	token, data bool
}

func (t transaction) in(s set) bool { return s.has(t.uuid, t.number) }

// scan finds the transactions of a binlog file. The last one may be incomplete, unless the server counts it as executed.
func scan(ctx context.Context, from io.Reader, found func(transaction)) error {
	r := bufio.NewReaderSize(from, 1<<16)
	if magic, _ := r.Peek(len(binlogMagic)); string(magic) != binlogMagic {
		return errNoBinlog
	}
	var t transaction
	var head int64
	flush := func() {
		if t.offset > 0 {
			found(t)
		}
		t = transaction{}
	}
	for offset, size := int64(0), int64(len(binlogMagic)); ctx.Err() == nil; t.size += size {
		offset += size
		_, err1 := r.Discard(int(size))
		event, err2 := r.Peek(headerSize + 56)
		if err := cmp.Or(err1, err2); err != nil && !errors.Is(err, io.EOF) {
			return err
		} else if len(event) < headerSize {
			flush()
			return nil
		}
		if size = int64(binary.LittleEndian.Uint32(event[9:])); size < headerSize {
			return errNoBinlog
		}
		switch kind, body := event[4], event[headerSize:min(size, int64(len(event)))]; kind {
		case formatEvent:
			head = offset + size
		case stopEvent, rotateEvent:
			flush()
		case gtidEvent, anonymousEvent, taggedEvent:
			flush()
			if t.head, t.offset, t.serverID = head, offset, binary.LittleEndian.Uint32(event[5:]); kind == gtidEvent {
				t.identify(body)
			}
		case tableMapEvent: // the names of the database and the table follow 8 other bytes
			token := len(body) > 8 && bytes.HasPrefix(body[8:], []byte("\x06pentad\x00\x05token\x00"))
			t.token, t.data = t.token || token, t.data || !token
		}
	}
	return ctx.Err()
}

// identify reads flags (1 byte), the UUID (16), the number (8), a logical clock (17), and the microseconds of the commit (7). If their highest
// bit is set, those of the original commit follow.
func (t *transaction) identify(body []byte) {
	if len(body) < 49 {
		return
	}
	t.uuid = fmt.Sprintf("%x-%x-%x-%x-%x", body[1:5], body[5:7], body[7:9], body[9:11], body[11:17])
	t.number = binary.LittleEndian.Uint64(body[17:])
	micros := binary.LittleEndian.Uint64(body[41:]) >> 8
	if micros>>55 == 1 && len(body) >= 56 {
		micros = binary.LittleEndian.Uint64(body[48:]) >> 8
	}
	t.committed = time.UnixMicro(int64(micros)).UTC()
}

// scanBack scans the member's binlog files, the newest first, until it has seen enough.
func (d *Driver) scanBack(ctx context.Context, index string, found func(transaction), enough func() bool) error {
	files, err := family.LogFiles(d.config.DataDir, index)
	for _, name := range slices.Backward(files) {
		if enough() {
			break
		}
		f, err := os.Open(family.InFolder(d.config.DataDir, name))
		if err != nil {
			return err
		}
		err = scan(ctx, f, func(t transaction) { t.file = f.Name(); found(t) })
		if err = errors.Join(err, f.Close()); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return err
}

// scanFor scans the files that have the wanted transactions. It fails unless it finds them all.
func (d *Driver) scanFor(ctx context.Context, v view, wanted set, found func(transaction)) error {
	var seen uint64
	err := d.scanBack(ctx, v.server.BinlogIndex, func(t transaction) {
		if found(t); t.in(wanted) {
			seen++
		}
	}, func() bool { return seen >= wanted.minus(v.purged).count() })
	if err == nil && seen < wanted.count() {
		err = fmt.Errorf("%d of them are purged from the binlog, or have tagged GTIDs", wanted.count()-seen)
	}
	return err
}

// Pause implements fence.Database. Both times are exact to the microsecond. An errant member measures nothing, because the last commit
// before its opening may not be the old primary's.
func (d *Driver) Pause(ctx context.Context, token uint64) (pause fence.Pause, found bool, _ error) {
	s, err := d.local(ctx, "")
	if err != nil {
		return pause, false, err
	}
	defer s.Close()
	rows, err := s.Rows(ctx, `SELECT fork, opened, @@log_bin_index AS files FROM pentad.token
		WHERE token = ? AND opened IS NOT NULL AND fork <> '' AND errant = 0`, token)
	if len(rows) == 0 {
		return pause, false, err
	}
	fork, err1 := parseSet(rows[0]["fork"])
	pause.Opened, err = time.Parse(time.DateTime, rows[0]["opened"])
	err = errors.Join(err, err1, d.scanBack(ctx, rows[0]["files"], func(t transaction) {
		if t.in(fork) {
			pause.LastCommit, found = t.committed, true
		}
	}, func() bool { return found }))
	return pause, found && err == nil, err
}
