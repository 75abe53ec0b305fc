//go:build e2e

package postgres_test

import (
	"testing"

	"pentad.dev/pentad/unitization/fence/postgres"
)

func TestASettingReachesTheServerAlthoughAnIdleSessionHasItAlready(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").start(t)
	driver := w.Node("a").Database.(*postgres.Driver)
	w.Must(driver.Connect(t.Context()))

	// The driver's session reads the file only before its next command, and finds the second value there.
	w.alter("a", "work_mem = '5MB'")
	w.await("a", "SELECT current_setting('work_mem') = '5MB'")
	w.sql("a", "ALTER SYSTEM SET work_mem = '6MB'")

	w.Must(driver.Reload(t.Context(), "work_mem", "6MB"))
	w.await("a", "SELECT current_setting('work_mem') = '6MB'")
}
