package server

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// audits returns the files of the audit log and their total size.
func audits(t *testing.T, dataDir string) (files []string, size int64) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dataDir, "audit*"))
	check(t, err)
	for _, file := range files {
		if info, err := os.Stat(file); err == nil { // else the file was just removed
			size += info.Size()
		}
	}
	return files, size
}

func TestTheAuditLogStaysWithinItsBounds(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, auditFile), []byte("before\n"), 0o600))
	log, err := Audit{MaxMegabytes: new(1), KeepFiles: new(2)}.open(dir)
	check(t, err)
	defer log.Close()
	const line = 100 << 10
	for n := range 50 { // about 5 MiB
		time.Sleep(time.Millisecond) // renamed files differ by their time in milliseconds
		_, err := log.Write(append(bytes.Repeat([]byte{byte('a' + n%26)}, line-1), '\n'))
		check(t, err)
	}
	_, err = log.Write([]byte("the last\n"))
	check(t, err)
	eventually(t, "end of the oldest files", patient, func() bool { files, _ := audits(t, dir); return len(files) == 3 })
	if files, size := audits(t, dir); size > 3<<20 {
		t.Errorf("%d bytes in %q", size, files)
	}
	if newest, err := os.ReadFile(filepath.Join(dir, auditFile)); err != nil || !bytes.HasSuffix(newest, []byte("\nthe last\n")) {
		t.Errorf("the newest line is not at the end of audit.log, %v", err)
	}
}

func TestAnAuditLogThatIsNoFileIsRefused(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	check(t, os.Mkdir(filepath.Join(dir, auditFile), 0o700))
	if log, err := (Audit{}).open(dir); !usage(err) {
		t.Errorf("%v, %v", log, err)
	}
}

func TestADeletedOrReplacedAuditLogIsOpenedAgain(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), auditFile)
	log, err := Audit{}.open(filepath.Dir(path))
	check(t, err)
	defer log.Close()
	writes := func(want string) {
		_, err := log.Write([]byte(want))
		check(t, err)
		if got, err := os.ReadFile(path); string(got) != want {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
	writes("first")
	check(t, os.Rename(path, path+".1"))
	check(t, os.WriteFile(path, nil, 0o600))
	writes("replaced")
	check(t, os.Remove(path))
	writes("deleted")
}
