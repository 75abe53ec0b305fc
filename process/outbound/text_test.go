package outbound

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestATokenIsTheSameHoweverItsFileWasSaved(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	for saved, want := range map[string]string{
		"ab": "ab", "ab\n": "ab", "\xef\xbb\xbfab\r\n": "ab", "\xff\xfea\x00b\x00\r\x00\n\x00": "ab", "\xfe\xff\x00a\x00b": "ab",
		"\n": "", strings.Repeat("a", maxText+1): "",
	} {
		if err := os.WriteFile(path, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadText(path); got != want || (err == nil) != (want != "") {
			t.Errorf("%.20q: got %.20q, %v, want %q", saved, got, err, want)
		}
	}
}
