package keeper

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/tokenfile"
)

func randomMark(r *rand.Rand) mark {
	flag := func() bool { return r.IntN(2) == 0 }
	text := func(limit int) string { return strings.Repeat(string("a\"<\x01"[r.IntN(4)]), r.IntN(limit+1)) }
	return mark{
		Ordered: true, Done: flag(), Late: flag(), Closed: flag(), Wrote: flag(), WroteUnder: r.Uint64(), Stray: flag(), StrayIn: text(300), Resolved: flag(),
		Order: markedOrder{Token: r.Uint64(), UID: text(300), Step: r.IntN(1 << 31), Action: fence.Action(1 + r.IntN(5)), Member: strings.Repeat("a", r.IntN(64))},
		Claim: []claim{claimUnknown, claimNone, claimAdopted, claimPrimary}[r.IntN(4)],
	}
}

func TestEveryMarkFitsTheTokenFileAndComesBack(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		want := randomMark(r)
		data, err := want.encode()
		if err != nil || len(data) > tokenfile.MaxPayload {
			t.Fatalf("%d bytes, %v", len(data), err)
		}
		if got, err := decodeMark(data); got != want || err != nil {
			t.Fatalf("got %+v, %v, want %+v", got, err, want)
		}
	}
}

// FuzzStoredFiles reads its input as a mark and as a journal.
func FuzzStoredFiles(f *testing.F) {
	f.Add([]byte(`{"ordered":true,"order":{"token":"7","uid":"u","step":2,"action":"CatchUp","member":"b"},"claim":"primary"}`))
	f.Add([]byte(`[{"switchover":"s","uid":"u","parts":[{"action":"Fence","name":"restart","took":5}],"loss":{"token":"7"}}]`))
	f.Fuzz(func(t *testing.T, data []byte) {
		if m, err := decodeMark(data); err == nil {
			encoded, err := m.encode()
			if again, _ := decodeMark(encoded); again != m || err != nil {
				t.Errorf("got %+v, %v, want %+v", again, err, m)
			}
		}
		if moves, _ := readMoves(bytes.NewReader(data)); len(moves) > fence.MaxMoves {
			t.Errorf("got %d moves", len(moves))
		}
	})
}

func TestAnUnknownMarkStopsTheKeeper(t *testing.T) {
	for payload, want := range map[string]string{`{"claim":"king"}`: `"king" is unknown`, `{}`: "token 0 instead of 7", `[`: "unexpected end"} {
		path := filepath.Join(t.TempDir(), tokenName)
		_, lock, err := openMark(path)
		if err != nil {
			t.Fatal(err)
		}
		held, err := lock(context.Background())
		if err != nil {
			t.Fatal(err)
		}
		if err := held.Keep(7, []byte(payload)); err != nil {
			t.Fatal(err)
		}
		held.Close()
		if _, _, err := openMark(path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", payload, err, want)
		}
	}
}

func TestTheJournalKeepsTheLastMovesAndTheFirstCount(t *testing.T) {
	path, log := filepath.Join(t.TempDir(), journalName), slog.New(slog.DiscardHandler)
	if err := os.WriteFile(path, []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	j := openJournal(path, log)
	var last fence.Order
	for i := range fence.MaxMoves + 2 {
		last = order(fence.Fence, "", 1, fmt.Sprint("s", i), 1)
		for part := range 4 * maxParts {
			j.attempted(last, []fence.Part{{Name: fmt.Sprint(part % (2 * maxParts)), Took: time.Second}}, time.Now())
		}
	}
	for _, loss := range []fence.Loss{{Transactions: 9}, {Transactions: 2}, {Uncounted: "the log is gone"}} {
		if err := j.lost(last, loss); err != nil {
			t.Fatal(err)
		}
	}
	moves, _ := openJournal(path, log).read()
	if len(moves) != fence.MaxMoves || moves[0].UID != "s2" {
		t.Fatalf("got %+v, want the last %d moves", moves, fence.MaxMoves)
	}
	if got := moves[len(moves)-1]; got.Loss.Transactions != 9 || len(got.Parts) != maxParts || got.Parts[0].Took != 2*time.Second {
		t.Errorf("got %+v with the loss %+v", got, got.Loss)
	}
}
