package model

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/model/modelpb"
)

func encodedFindings(t testing.TB, change func(*modelpb.StoreFindings)) []byte {
	t.Helper()
	f := &modelpb.StoreFindings{
		Store: "orders", Member: "hz-a", Version: "15", LagMs: 12, ClockAheadMs: -3,
		Checks: []*modelpb.StoreCheck{{Name: "disk", Light: modelpb.StoreLight_STORE_LIGHT_RED, Finding: "2 MB are free", Remedy: "add space"}},
		Moves: []*modelpb.StoreMove{{
			Switchover: "evacuate", SwitchoverUid: "u1", Parts: []*modelpb.StorePart{{Action: "Fence", Name: "restart", TookUs: 300_000}},
			Loss: &modelpb.StoreLoss{Transactions: 3},
		}},
	}
	change(f)
	value, err := Encode(f)
	if err != nil {
		t.Fatal(err)
	}
	return value
}

func TestInvalidStoreFindingsAreRefusedByField(t *testing.T) {
	long := strings.Repeat("x", MaxStoreText+1)
	for want, change := range map[string]func(*modelpb.StoreFindings){
		"store: Invalid value":           func(f *modelpb.StoreFindings) { f.Store = "other" },
		"member: Invalid value":          func(f *modelpb.StoreFindings) { f.Member = "" },
		"doing: Too long":                func(f *modelpb.StoreFindings) { f.Doing = long },
		"lag_ms: Invalid value":          func(f *modelpb.StoreFindings) { f.LagMs = math.MaxUint64 },
		"clock_ahead_ms: Invalid value":  func(f *modelpb.StoreFindings) { f.ClockAheadMs = math.MinInt64 },
		"checks: Too many":               func(f *modelpb.StoreFindings) { f.Checks = make([]*modelpb.StoreCheck, MaxStoreChecks+1) },
		"checks[0].name: Required":       func(f *modelpb.StoreFindings) { f.Checks[0].Name = "" },
		"checks[0].light: Unsupported":   func(f *modelpb.StoreFindings) { f.Checks[0].Light = 0 },
		"checks[0].remedy: Too long":     func(f *modelpb.StoreFindings) { f.Checks[0].Remedy = long },
		"moves: Too many":                func(f *modelpb.StoreFindings) { f.Moves = make([]*modelpb.StoreMove, MaxStoreMoves+1) },
		"moves[0].parts: Too many":       func(f *modelpb.StoreFindings) { f.Moves[0].Parts = make([]*modelpb.StorePart, MaxStoreParts+1) },
		"moves[0].parts[0].took_us: Inv": func(f *modelpb.StoreFindings) { f.Moves[0].Parts[0].TookUs = math.MaxInt64 },
		"moves[0].loss.saved: Too long":  func(f *modelpb.StoreFindings) { f.Moves[0].Loss.Saved = long },
	} {
		if err := Check(KindStoreFindings, "orders", encodedFindings(t, change)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestStoreFindingsNeedLevel4(t *testing.T) {
	value := encodedFindings(t, func(*modelpb.StoreFindings) {})
	if err := Check(KindStoreFindings, "orders", value); err != nil {
		t.Fatal(err)
	}
	for level, want := range map[uint32]int{DetailsLevel - 1: 0, DetailsLevel: len(value)} {
		if got, err := Trim(level, KindStoreFindings, value); err != nil || len(got) != want {
			t.Errorf("level %d: got %d bytes and %v, want %d bytes", level, len(got), err, want)
		}
	}
}

// survivesEncoding checks that accepted findings are the same after they are encoded and decoded again.
func survivesEncoding(t *testing.T, value []byte) {
	want, err := DecodeStoreFindings("orders", value)
	if err != nil {
		return
	}
	if value, err = Encode(want); err != nil {
		t.Fatal(err)
	}
	if got, err := DecodeStoreFindings("orders", value); err != nil || !proto.Equal(got, want) {
		t.Errorf("got %v and %v, want %v", got, err, want)
	}
}

func TestDamagedStoreFindingsAreRefusedOrSurviveEncoding(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		value := encodedFindings(t, func(*modelpb.StoreFindings) {})
		value[random.IntN(len(value))] = byte(random.Uint32())
		survivesEncoding(t, value)
	}
}

func FuzzStoreFindings(f *testing.F) {
	f.Add(encodedFindings(f, func(*modelpb.StoreFindings) {}))
	f.Fuzz(survivesEncoding)
}
