package tokenfile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newFile(t testing.TB) *File {
	t.Helper()
	f, err := Open(filepath.Join(t.TempDir(), "token"))
	must(t, err)
	return f
}

func keep(f *File, token uint64, payload string) error {
	l, err := f.Lock(context.Background())
	if err != nil {
		return err
	}
	defer l.Close()
	return l.Keep(token, []byte(payload))
}

func has(t *testing.T, f *File, token uint64, payload string) {
	t.Helper()
	if got, err := f.Read(); err != nil || got.Token != token || string(got.Payload) != payload {
		t.Fatalf("got %d %q (%v), want %d %q", got.Token, got.Payload, err, token, payload)
	}
}

func TestOnlyEqualAndHigherTokensAreStored(t *testing.T) {
	f := newFile(t)
	has(t, f, 0, "")
	must(t, keep(f, 5, "fence"))
	must(t, keep(f, 5, "open"))
	if err := keep(f, 4, "old"); !errors.Is(err, fence.ErrLowerToken) {
		t.Errorf("a lower token: got %v", err)
	}
	if err := keep(f, 6, strings.Repeat("x", MaxPayload+1)); err == nil {
		t.Error("a payload above the limit was stored")
	}
	f, err := Open(f.path)
	must(t, err)
	has(t, f, 5, "open")
	must(t, keep(f, 6, strings.Repeat("x", MaxPayload)))
	has(t, f, 6, strings.Repeat("x", MaxPayload))
}

func TestADamagedFileIsRefusedAndLeftAsItIs(t *testing.T) {
	valid := block{}.encode()
	for name, data := range map[string][]byte{"empty": nil, "zeros": make([]byte, fileSize), "short": valid, "long": bytes.Repeat(valid, 3)} {
		path := filepath.Join(t.TempDir(), "token")
		must(t, os.WriteFile(path, data, 0o600))
		if _, err := Open(path); !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), path) {
			t.Errorf("%s: got %v", name, err)
		}
		if after, _ := os.ReadFile(path); !bytes.Equal(after, data) {
			t.Errorf("%s: the file has changed", name)
		}
	}
}

// Each writer also creates the file, and adds 1 to the token that it finds. A lost update would show in the sum.
func TestManyWritersLoseNoUpdate(t *testing.T) {
	const writers, rounds = 8, 10
	path := filepath.Join(t.TempDir(), "token")
	add := func() error {
		f, err := Open(path)
		if err != nil {
			return err
		}
		l, err := f.Lock(t.Context())
		if err != nil {
			return err
		}
		defer l.Close()
		return l.Keep(l.Record().Token+1, nil)
	}
	var running sync.WaitGroup
	for range writers {
		running.Go(func() {
			for range rounds {
				if err := add(); err != nil {
					t.Error(err)
				}
			}
		})
	}
	running.Wait()
	has(t, &File{path}, writers*rounds, "")
}

func TestAChildHoldsTheLockAfterItsParentHasClosedIt(t *testing.T) {
	f := newFile(t)
	l, err := f.Lock(t.Context())
	must(t, err)
	child := exec.Command("cat")
	child.ExtraFiles = []*os.File{l.File()}
	input, err := child.StdinPipe()
	must(t, err)
	must(t, child.Start())
	l.Close()

	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Millisecond)
	defer cancel()
	if _, err := f.Lock(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("while the child runs: got %v", err)
	}
	must(t, errors.Join(input.Close(), child.Wait()))
	must(t, keep(f, 1, ""))
}

func TestTheFileIsNeverReplacedAndNeverGrows(t *testing.T) {
	f := newFile(t)
	before, err := os.Stat(f.path)
	must(t, err)
	for token := range uint64(3) {
		must(t, keep(f, token, fmt.Sprint(token)))
	}
	if after, err := os.Stat(f.path); err != nil || !os.SameFile(before, after) || after.Size() != before.Size() {
		t.Errorf("got %v (%v), want %v", after, err, before)
	}
}

// cachedDisk is a file with a page cache. It calls written after each write, when a power cut could tear it.
type cachedDisk struct {
	cache, durable []byte
	written        func()
	// failAfter is the number of syncs that succeed before one fails.
	failAfter int
}

func newCachedDisk() *cachedDisk {
	data := bytes.Repeat(block{}.encode(), 2)
	return &cachedDisk{cache: data, durable: bytes.Clone(data), written: func() {}, failAfter: -1}
}

func (d *cachedDisk) WriteAt(data []byte, at int64) (int, error) {
	copy(d.cache[at:], data)
	d.written()
	return len(data), nil
}

func (d *cachedDisk) Sync() error {
	if d.failAfter--; d.failAfter == -1 {
		return io.ErrShortWrite
	}
	copy(d.durable, d.cache)
	return nil
}

func (d *cachedDisk) lock() *Lock {
	c, _ := parse(d.cache)
	return &Lock{disk: d, content: c}
}

// powerCuts calls see with each content that a power cut could leave. The disk has written the cache up to any byte, or from any byte on.
func (d *cachedDisk) powerCuts(see func(data []byte)) {
	for _, pair := range [][2][]byte{{d.durable, d.cache}, {d.cache, d.durable}} {
		data := bytes.Clone(pair[0])
		for i := range data {
			if data[i] != pair[1][i] {
				data[i] = pair[1][i]
				see(data)
			}
		}
	}
}

func filled(token uint64) []byte { return bytes.Repeat([]byte{byte(token)}, MaxPayload) }

func TestAWriteThatIsTornAtAnyByteLeavesTheOldOrTheNewRecord(t *testing.T) {
	d := newCachedDisk()
	l := d.lock()
	must(t, l.Keep(1, filled(1)))
	for token := uint64(2); token <= 3; token++ { // each block once
		cuts := 0
		d.written = func() {
			d.powerCuts(func(data []byte) {
				cuts++
				c, ok := parse(data)
				if got := c.newest.Token; !ok || got != token && got != token-1 || !bytes.Equal(c.newest.Payload, filled(got)) {
					t.Fatalf("a cut while token %d is written leaves token %d (valid: %v)", token, got, ok)
				}
			})
		}
		must(t, l.Keep(token, filled(token)))
		if c, _ := parse(d.durable); c.newest.Token != token || cuts < 2*MaxPayload {
			t.Fatalf("after Keep(%d), the disk has token %d, and %d cuts were tried", token, c.newest.Token, cuts)
		}
	}
}

func TestAWriterThatWasKilledBeforeItsSyncEndangersNoStoredToken(t *testing.T) {
	d := newCachedDisk()
	l := d.lock()
	must(t, errors.Join(l.Keep(1, nil), l.Keep(2, nil)))
	_, _ = d.WriteAt(block{l.newest.sequence + 1, Record{Token: 3}}.encode(), l.spare)
	d.written = func() {
		d.powerCuts(func(data []byte) {
			if c, ok := parse(data); !ok || c.newest.Token < 2 {
				t.Fatalf("a cut leaves token %d (valid: %v), but 2 was stored", c.newest.Token, ok)
			}
		})
	}
	must(t, d.lock().Keep(4, nil))
}

func TestATokenWhoseSyncFailedIsNotRead(t *testing.T) {
	d := newCachedDisk()
	must(t, d.lock().Keep(1, nil))
	d.failAfter = 1
	if err := d.lock().Keep(2, nil); !errors.Is(err, io.ErrShortWrite) {
		t.Fatalf("got %v", err)
	}
	if got := d.lock().Record().Token; got != 1 {
		t.Errorf("got token %d, want 1", got)
	}
}

// FuzzParse overwrites a part of a valid file. If one block is untouched, the file must stay readable, and the next write must spare the newest block.
func FuzzParse(f *testing.F) {
	f.Add(uint16(0), []byte{})
	f.Add(uint16(blockSize+lengthAt), []byte{0xff, 0xff, 0xff, 0xff})
	f.Add(uint16(blockSize-2), []byte("both"))
	f.Add(uint16(fileSize), []byte("long"))
	older, newer := block{1, Record{5, []byte("older")}}.encode(), block{2, Record{6, []byte("newer")}}.encode()
	f.Fuzz(func(t *testing.T, at uint16, noise []byte) {
		data := bytes.Join([][]byte{older, newer}, nil)
		start := int(at) % (fileSize + 1)
		data = append(data, noise[copy(data[start:], noise):]...)
		c, ok := parse(data)
		intact := len(data) == fileSize && (bytes.HasPrefix(data, older) || bytes.HasSuffix(data, newer))
		if intact && !ok {
			t.Fatal("a file with a valid block is refused")
		}
		if kept := blockSize - c.spare; ok && !bytes.HasPrefix(data[kept:], c.newest.encode()[:payloadAt+len(c.newest.Payload)]) {
			t.Fatalf("the record %+v is not from the block that the next write keeps", c.newest)
		}
	})
}
