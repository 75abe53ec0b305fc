package beat

import (
	"testing"
	"testing/synctest"
	"time"
)

func expectTick(t *testing.T, ticker *Ticker, origin time.Time, want time.Duration) {
	t.Helper()
	<-ticker.C
	if got := time.Since(origin); got != want {
		t.Fatalf("a tick at %v, want one at %v", got, want)
	}
}

func TestTickersThatStartApartTickTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := time.Now()
		time.Sleep(130 * time.Millisecond)
		slow := Every(time.Second)
		defer slow.Stop()
		time.Sleep(470 * time.Millisecond)
		quick := Every(250 * time.Millisecond)
		defer quick.Stop()
		expectTick(t, quick, origin, 750*time.Millisecond)
		expectTick(t, quick, origin, time.Second)
		expectTick(t, slow, origin, time.Second)
	})
}

func TestASlowReaderFindsOneTickAndThenTheSameMoments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := time.Now()
		ticker := Every(time.Second)
		defer ticker.Stop()
		time.Sleep(5500 * time.Millisecond)
		expectTick(t, ticker, origin, 5500*time.Millisecond)
		expectTick(t, ticker, origin, 6*time.Second)
	})
}

func TestNoTickFollowsStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ticker := Every(time.Second)
		<-ticker.C
		ticker.Stop()
		ticker.Stop()
		time.Sleep(time.Minute)
		if len(ticker.C) > 0 {
			t.Fatal("a stopped ticker ticked")
		}
	})
}
