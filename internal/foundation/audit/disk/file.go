package disk

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"pentad.dev/pentad/internal/foundation/audit"
)

// Scan calls each for the lines of a file, and returns their size in bytes. It leaves out an unfinished last line, which a writer may
// still be writing. It accepts a byte order mark and CRLF.
func Scan(path string, each func(line string)) (size int64, err error) {
	file, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	in := bufio.NewReaderSize(file, audit.MaxLine)
	if mark, _ := in.Peek(2); string(mark) == "\xff\xfe" || string(mark) == "\xfe\xff" {
		return 0, fmt.Errorf("%s is UTF-16: convert it to UTF-8", path)
	}
	for {
		raw, err := in.ReadSlice('\n')
		line := strings.TrimPrefix(strings.TrimRight(string(raw), "\r\n"), "\ufeff")
		switch {
		case errors.Is(err, bufio.ErrBufferFull):
			return size, fmt.Errorf("%s is not an audit trail: it has a line of more than %d bytes", path, audit.MaxLine)
		case errors.Is(err, io.EOF):
			return size, nil
		case err != nil:
			return size, err
		}
		size += int64(len(raw))
		each(line)
	}
}

// Last returns the last intact record of a file, and the size of the file's finished lines.
func Last(path string) (last audit.Record, size int64, err error) {
	size, err = Scan(path, func(line string) {
		if r, err := audit.Parse(line); err == nil {
			last = r
		}
	})
	return last, size, err
}

// Append adds lines to a file, which it creates if necessary, and syncs it.
func Append(path string, lines []string) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = file.WriteString(strings.Join(lines, "\n") + "\n")
	return errors.Join(err, file.Sync(), file.Close())
}
