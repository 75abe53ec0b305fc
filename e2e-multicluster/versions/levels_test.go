//go:build e2e

package versions

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/federation/level"
)

// pause keeps the level from rising, so that everything can be taken back.
func (e *estate) pause() (said string) {
	e.Helper()
	return e.today.pentad(e.T, "controller", "pause", "--kubeconfig", e.site.Kubeconfig())
}

// resume ends the pause, and deletes the Estate that holds it.
func (e *estate) resume() {
	e.Helper()
	e.today.pentad(e.T, "controller", "resume", "--kubeconfig", e.site.Kubeconfig())
	e.must(e.client().Estates().Delete(e.Context(), v1alpha1.EstateName, metav1.DeleteOptions{}))
}

// heldByPause waits until the leader finds that the pause keeps the level down.
func (e *estate) heldByPause() {
	e.Helper()
	e.until("the pause holds the level", func(context.Context) error {
		out := e.today.pentad(e.T, "status", "--data", e.data)
		if !strings.Contains(out, "has paused the controllers") {
			return fmt.Errorf("pentad status says:\n%s", out)
		}
		return nil
	})
	if got := e.level(e.Context()); got >= level.Known {
		e.Errorf("the estate is at level %d, although the controllers are paused", got)
	}
}

// levelReaches waits until the estate is at a level.
func (e *estate) levelReaches(want uint32) {
	e.Helper()
	e.until("the level rises", func(ctx context.Context) error {
		if got := e.level(ctx); got != want {
			return fmt.Errorf("the estate is at level %d, want %d:\n%s", got, want, e.today.pentad(e.T, "status", "--data", e.data))
		}
		return nil
	})
}

// level is the estate's.
func (e *estate) level(ctx context.Context) uint32 {
	e.Helper()
	members, err := e.client().Members(ctx)
	e.must(err)
	return members.Level
}

// oldServerStops: after the rise the released build cannot come back as a server.
func (e *estate) oldServerStops(center string) {
	e.Helper()
	name := dev.ServerName(center)
	e.ends(name, "this server knows up to")
	e.replaceServers(e.today, center)
}

// oldRelayIsRefused checks that the released build cannot come back as a relay after the rise. The servers refuse it, and its log
// says why. A build below level 4 already refuses the data directory of today's build.
func (e *estate) oldRelayIsRefused(center string) {
	e.Helper()
	name := dev.RelayName(center, 1)
	if e.releasedLevel < 4 {
		e.ends(name, "use the binary that wrote it")
	}
	e.site.Supervisor().Stop(name)
	e.use(e.released, name)
	e.must(os.RemoveAll(filepath.Join(e.data, "state", name)))
	e.must(e.site.Supervisor().Start(name))
	e.until("the servers refuse the old relay", func(context.Context) error { return e.said(name, name+" knows level") })
	e.replace(e.today, name)
}

// ends starts a process as the released build, which must end by itself and say why.
func (e *estate) ends(name, why string) {
	e.Helper()
	e.mayEnd.Store(name, true)
	defer e.mayEnd.Delete(name)
	e.site.Supervisor().Stop(name)
	e.use(e.released, name)
	e.must(e.site.Supervisor().Start(name))
	e.until(name+" ends", func(ctx context.Context) error { return e.site.Supervisor().Wait(ctx, name) })
	e.must(e.said(name, why))
}

// said fails while a process's log does not hold a text.
func (e *estate) said(name, text string) error {
	log, err := os.ReadFile(filepath.Join(e.data, "logs", name+".log"))
	if err == nil && !strings.Contains(string(log), text) {
		err = fmt.Errorf("the log of %s does not say %q", name, text)
	}
	return err
}
