package oracle

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

const uuidA, uuidB = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa", "bbbbbbbb-bbbb-bbbb-bbbb-bbbbbbbbbbbb"

func mustParse(t *testing.T, text string) set {
	t.Helper()
	s, err := parseSet(text)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestSetsAgreeWithBits(t *testing.T) {
	random, keys := rand.New(rand.NewPCG(1, 2)), []string{uuidA, uuidA + ":tag", uuidB, uuidB + ":_"}
	fromBits := func(bits uint64) (s set) {
		var entries []string
		for _, i := range random.Perm(64) {
			if bits>>i&1 == 1 {
				entries = append(entries, fmt.Sprintf("%s:%d", keys[i/16], i%16+1))
			}
		}
		if s = mustParse(t, strings.Join(entries, ",\n")); s.count() != uint64(len(entries)) {
			t.Fatalf("%s: got the count %d, want %d", s, s.count(), len(entries))
		}
		return s
	}
	for range 300 {
		x, y := random.Uint64()|random.Uint64(), random.Uint64()
		a, b := fromBits(x), fromBits(y)
		for bits, got := range map[uint64]set{x | y: a.plus(b), x &^ y: a.minus(b), x << 32 >> 32: a.from(uuidA), x: mustParse(t, a.String())} {
			if want := fromBits(bits); got.String() != want.String() {
				t.Fatalf("%s and %s: got %s, want %s", a, b, got, want)
			}
		}
	}
}

func TestBadSetsAreRefused(t *testing.T) {
	for _, text := range []string{"0-1-5", uuidA, uuidA + ":0", uuidA + ":5-4", uuidA + ":1-", uuidA + ":9223372036854775808"} {
		if s, err := parseSet(text); err == nil {
			t.Errorf("%q: got %s, want an error", text, s)
		}
	}
}

func FuzzParseSet(f *testing.F) {
	f.Add(uuidA + ":1-5:7:tag:1-2,\n" + uuidB + ":3")
	f.Fuzz(func(t *testing.T, text string) {
		if s, err := parseSet(text); err == nil {
			if again := mustParse(t, s.String()); !again.covers(s) || !s.covers(again) {
				t.Fatalf("got %s, want %s", again, s)
			}
		}
	})
}

func randomBinlog(random *rand.Rand) (file []byte, all []transaction) {
	file = []byte(binlogMagic)
	add := func(kind byte, body []byte) {
		header := make([]byte, headerSize)
		header[4] = kind
		binary.LittleEndian.PutUint32(header[9:], uint32(headerSize+len(body)))
		file = slices.Concat(file, header, body)
	}
	add(formatEvent, make([]byte, 100))
	head := int64(len(file))
	for range 1 + random.IntN(5) {
		t := transaction{uuid: uuidA, number: random.Uint64(), committed: time.UnixMicro(random.Int64N(1 << 55)).UTC(), head: head, offset: int64(len(file))}
		body := append(binary.LittleEndian.AppendUint64(bytes.Repeat([]byte{0xaa}, 17), t.number), make([]byte, 17)...)
		if random.IntN(2) == 0 { // the time at a replica comes first
			body = append(body, 1, 2, 3, 4, 5, 6, 0x80)
		}
		add(gtidEvent, binary.LittleEndian.AppendUint64(body, uint64(t.committed.UnixMicro())))
		add(tableMapEvent, make([]byte, random.IntN(1<<random.IntN(18))))
		t.size, t.data = int64(len(file))-t.offset, true
		all = append(all, t)
	}
	if random.IntN(2) == 0 {
		add(rotateEvent, nil)
	}
	return file, all
}

func TestScanFindsEachTransaction(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for range 200 {
		file, want := randomBinlog(random)
		var got []transaction
		if err := scan(t.Context(), bytes.NewReader(file), func(t transaction) { got = append(got, t) }); err != nil || !slices.Equal(got, want) {
			t.Fatalf("got %+v and %v, want %+v", got, err, want)
		}
	}
}

func FuzzScan(f *testing.F) {
	file, _ := randomBinlog(rand.New(rand.NewPCG(5, 6)))
	f.Add(file[:min(len(file), 500)])
	f.Fuzz(func(t *testing.T, file []byte) {
		var end int64
		_ = scan(t.Context(), bytes.NewReader(file), func(found transaction) {
			if found.offset < end || found.offset >= int64(len(file)) {
				t.Fatalf("got %+v after the offset %d", found, end)
			}
			end = found.offset + found.size
		})
	})
}

func FuzzWithoutForced(f *testing.F) {
	f.Add([]byte(`{"Version":2,"mysql_static_variables":{"skip_slave_start":{"Value":"OFF"},"back_log":{"Value":"9"}}}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		rest, _ := withoutForced(text, 3)
		if _, more := withoutForced(rest, 3); len(more) > 0 || json.Valid(text) != json.Valid(rest) {
			t.Fatalf("got %s, which still has %v", rest, more)
		}
	})
}
