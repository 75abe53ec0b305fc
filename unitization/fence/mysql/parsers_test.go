package mysql

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

var anyGTID = rapid.Custom(func(t *rapid.T) gtid {
	return gtid{rapid.Uint32().Draw(t, "domain"), rapid.Uint32().Draw(t, "server"), rapid.Uint64Min(1).Draw(t, "sequence")}
})

func TestGTIDsSurviveTheirText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		list := rapid.SliceOf(anyGTID).Draw(t, "list")
		if got, err := parseGTIDs(formatGTIDs(list)); err != nil || !slices.Equal(got, list) {
			t.Fatalf("got %v, %v", got, err)
		}
		if p := latest(list); slices.ContainsFunc(list, func(g gtid) bool { return !p.has(g) }) {
			t.Fatalf("the position %s lacks a transaction", p)
		}
	})
	for _, bad := range []string{"0-1", "0-1-2-3", "0-1-2,", "4294967296-1-1", "0-1-2'", "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5"} {
		if _, err := parseGTIDs(bad); err == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}

// logWriter builds a binlog. The tests with real servers check the scanner against real ones.
type logWriter struct {
	bytes.Buffer
	checksum int
}

func (w *logWriter) event(kind byte, server uint32, body ...[]byte) {
	all := append(bytes.Join(body, nil), make([]byte, w.checksum)...)
	header := make([]byte, headerSize)
	header[4] = kind
	binary.LittleEndian.PutUint32(header[5:], server)
	binary.LittleEndian.PutUint32(header[9:], uint32(headerSize+len(all)))
	w.Write(append(header, all...))
}

func (w *logWriter) query(text string) { w.event(queryEvent, 0, make([]byte, 14), []byte(text)) }

// The shapes of transactions.
const (
	rowsShape = iota
	tokenShape
	definitionShape
	myISAMShape
	xaShape
)

func (w *logWriter) transaction(g gtid, shape, size int) transaction {
	t := transaction{gtid: g, offset: int64(w.Len()), own: shape == tokenShape}
	flags := []byte{0}
	if shape == definitionShape {
		flags[0] = 1
	}
	w.event(gtidEvent, g.server, binary.LittleEndian.AppendUint64(nil, g.sequence), binary.LittleEndian.AppendUint32(nil, g.domain), flags)
	switch shape {
	case rowsShape, tokenShape:
		if shape == rowsShape {
			w.event(tableMapEvent, 0, make([]byte, 8), []byte("\x03app\x00\x05token\x00"))
		}
		w.event(tableMapEvent, 0, make([]byte, 8), []byte("\x06pentad\x00\x05token\x00"))
		w.event(23, 0, make([]byte, size)) // the rows
		w.event(xidEvent, 0, make([]byte, 8))
	case definitionShape:
		w.query("DROP TABLE t")
	case myISAMShape:
		w.query("ROLLBACK TO `s`")
		w.query("COMMIT")
	case xaShape:
		w.query("XA END X'01'")
		w.event(xaPrepareEvent, 0)
	}
	t.size = int64(w.Len()) - t.offset
	return t
}

func newLog(checksum int) *logWriter {
	w := &logWriter{checksum: checksum}
	w.WriteString(binlogMagic)
	w.event(formatEvent, 0, make([]byte, 200))
	return w
}

func scan(log []byte) (found []transaction, _ error) {
	s := scanner{found: func(t transaction) { found = append(found, t) }}
	err := s.read(context.Background(), "", bytes.NewReader(log))
	return found, err
}

func TestTheScannerFindsExactlyTheCompleteTransactions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newLog(rapid.SampledFrom([]int{0, 4}).Draw(t, "checksum"))
		var want []transaction
		for _, g := range rapid.SliceOfN(anyGTID, 0, 8).Draw(t, "transactions") {
			want = append(want, w.transaction(g, rapid.IntRange(rowsShape, xaShape).Draw(t, "shape"), rapid.SampledFrom([]int{9, 2 * maxBody}).Draw(t, "size")))
		}
		end := w.Len() - rapid.IntRange(0, w.Len()).Draw(t, "bytes that a crash cuts off")
		want = slices.DeleteFunc(want, func(w transaction) bool { return w.offset+w.size > int64(end) })
		got, err := scan(w.Bytes()[:end])
		if err != nil || !slices.EqualFunc(got, want, func(a, b transaction) bool { a.time = b.time; return a == b }) {
			t.Fatalf("got %v, %v, want %v", got, err, want)
		}
	})
}

func TestTheScannerRefusesWhatItCannotRead(t *testing.T) {
	encrypted := newLog(4)
	encrypted.event(encryptionEvent, 0)
	if _, err := scan(encrypted.Bytes()); !errors.Is(err, errEncrypted) {
		t.Errorf("an encrypted log: got %v", err)
	}
	if _, err := scan([]byte("some other file")); !errors.Is(err, errNoBinlog) {
		t.Errorf("another file: got %v", err)
	}
}

func helpWith(scheduler, initConnect string) string {
	return "  --init-connect=name Commands\n\nevent-scheduler   " + scheduler + "\nflush   FALSE\ninit-connect   " + initConnect + "\ninit-file   (No default value)\n"
}

func TestOptionsSurviveTheServersTable(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		scheduler := rapid.SampledFrom([]string{"ON", "OFF", "DISABLED"}).Draw(t, "scheduler")
		want := options{rapid.StringMatching(`(SET(.|\n|\ninit-file |\ninit-connect )*)?`).Draw(t, "init_connect"), scheduler == "ON"}
		if got, ok := parseOptions(helpWith(scheduler, want.initConnect)); !ok || got != want {
			t.Fatalf("got %+v, %t", got, ok)
		}
	})
}

func FuzzParsers(f *testing.F) {
	w := newLog(4)
	w.event(gtidListEvent, 0, []byte{1, 0, 0, 0}, make([]byte, 16))
	for shape := range xaShape + 1 {
		w.transaction(gtid{0, 1, uint64(shape + 1)}, shape, 5)
	}
	f.Add(w.Bytes())
	f.Add([]byte("0-1-17, 2-3-4"))
	f.Add([]byte("GRANT SELECT, RELOAD ON *.* TO `pentad`@`%`"))
	f.Add([]byte(helpWith("ON", "SET @a = 1")))
	f.Fuzz(func(t *testing.T, data []byte) {
		if got, _ := parseOptions(string(data)); !bytes.Contains(data, []byte(got.initConnect)) {
			t.Fatalf("%q is not in the text", got.initConnect)
		}
		found, _ := scan(data)
		end := int64(0)
		for _, next := range found {
			if next.offset < end || next.offset+next.size > int64(len(data)) {
				t.Fatalf("%+v overlaps the transaction before it, or the end", next)
			}
			end = next.offset + next.size
		}
		if list, err := parseGTIDs(string(data)); err == nil {
			if again, err := parseGTIDs(formatGTIDs(list)); err != nil || !slices.Equal(again, list) {
				t.Fatalf("%v becomes %v, %v", list, again, err)
			}
		}
		if len(lacking([]string{string(data)}, []string{"RELOAD"}, "*.*")) == 0 && !bytes.Contains(data, []byte("RELOAD")) &&
			!bytes.Contains(data, []byte("ALL PRIVILEGES")) {
			t.Fatal("a privilege is found that isn't there")
		}
	})
}
