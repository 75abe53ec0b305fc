package keeper

import (
	"context"
	"fmt"
	"os"

	"pentad.dev/pentad/unitization/keeper/tokenfile"
)

// tokenLock is the locked token file, as in a tokenfile.Lock.
type tokenLock interface {
	Keep(token uint64, payload []byte) error
	File() *os.File
	Close()
}

// openMark returns the mark in a token file, and a function that locks the file. The mark stays valid, because only the keeper that has
// locked the data folder writes the file.
func openMark(path string) (m mark, lock func(context.Context) (tokenLock, error), err error) {
	file, err := tokenfile.Open(path)
	if err != nil {
		return m, nil, err
	}
	record, err := file.Read()
	if err != nil {
		return m, nil, err
	}
	if m, err = decodeMark(record.Payload); err == nil && m.Order.Token != record.Token {
		err = fmt.Errorf("its order has the token %d instead of %d", m.Order.Token, record.Token)
	}
	if err != nil {
		return m, nil, fmt.Errorf("%s: this build can't read the token file: use the build that wrote it: %w", path, err)
	}
	return m, func(ctx context.Context) (tokenLock, error) { return file.Lock(ctx) }, nil
}
