package outbound

import (
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// maxText limits a file that ReadText reads, in bytes.
const maxText = 1 << 20

// ReadText reads a file with a password, a token, a certificate or settings for an outside server. It accepts UTF-8 and UTF-16 with a byte order
// mark, and leaves out the line break at the end. An error never quotes the content.
func ReadText(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, maxText+1))
	if err != nil {
		return "", err
	}
	text, _, err := transform.String(unicode.BOMOverride(transform.Nop), string(content))
	if text = strings.TrimRight(text, "\r\n"); err != nil || text == "" || len(content) > maxText {
		return "", fmt.Errorf("%s must have 1 to %d bytes of text", path, maxText)
	}
	return text, nil
}
