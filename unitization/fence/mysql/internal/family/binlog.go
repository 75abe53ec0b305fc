package family

import (
	"encoding/binary"
	"errors"
	"io"
	"os"
)

// BinlogHead reads the header of a file's first event. The server clears the flag inUse when it closes the file.
func BinlogHead(dataDir, name string) (created uint32, inUse bool, _ error) {
	f, err := os.Open(InFolder(dataDir, name))
	if err != nil {
		return 0, false, err
	}
	defer f.Close()
	const magicSize, headerSize = 4, 19
	head := make([]byte, magicSize+headerSize)
	_, err = io.ReadFull(f, head)
	head = head[magicSize:]
	return binary.LittleEndian.Uint32(head), head[17]&1 != 0, err
}

// Crashed reports whether the server has ended without closing its binlog. The server must not run.
func Crashed(dataDir, index string) bool {
	files, _ := LogFiles(dataDir, index)
	if len(files) == 0 {
		return true
	}
	_, inUse, err := BinlogHead(dataDir, files[len(files)-1])
	return inUse || err != nil
}

// CopyPart writes a part of a file.
func CopyPart(w io.Writer, file string, offset, size int64) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	_, err = io.CopyN(w, io.NewSectionReader(f, offset, size), size)
	return errors.Join(err, f.Close())
}
