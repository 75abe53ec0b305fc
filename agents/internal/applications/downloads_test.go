package applications

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/process/backoff"
)

// slowContents needs a minute for a download.
func slowContents() *contents {
	return newContents(Config{Fetch: func(ctx context.Context, _, _ string) ([]byte, error) {
		backoff.Sleep(ctx, time.Minute)
		return release.Encode(), ctx.Err()
	}})
}

func TestADownloadContinuesWhenItsCallerStopsWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := slowContents()

		var err error
		for range 5 {
			ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
			_, err = c.Content(ctx, "shop", release.Digest())
			cancel()
		}
		if err != nil {
			t.Error(err)
		}
	})
}

func TestADownloadEndsWhenNoOrderNeedsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := slowContents()
		c.needed.Store(&[pages]*orders{})
		time.AfterFunc(time.Second, func() { _ = c.sync(t.Context()) })

		if _, err := c.Content(t.Context(), "shop", release.Digest()); err == nil {
			t.Error("the download has continued")
		}
	})
}
