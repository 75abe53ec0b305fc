package mysql

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// Binlogs and relay logs have the same format, which MariaDB's documentation describes under "Replication Protocol". Each event begins with
// its time (4 bytes), its type (1), the server's id (4), its size (4), the next position (4) and flags (2).
const (
	binlogMagic = "\xfebin"
	headerSize  = 19
	// maxBody is how much of an event's body the scanner looks at. It skips the rest.
	maxBody = 1 << 16
)

// The types of events that the scanner needs.
const (
	queryEvent           = 2
	stopEvent            = 3
	rotateEvent          = 4
	formatEvent          = 15
	xidEvent             = 16
	tableMapEvent        = 19
	incidentEvent        = 26
	xaPrepareEvent       = 38
	checkpointEvent      = 161
	gtidEvent            = 162
	gtidListEvent        = 163
	encryptionEvent      = 164
	compressedQueryEvent = 165
)

var (
	errEncrypted = errors.New("the log is encrypted (encrypt_binlog)")
	errNoBinlog  = errors.New("the file is not a valid binlog")
)

// transaction is a complete group of events.
type transaction struct {
	gtid
	// file and offset say where it begins. size is the sum of its events' sizes.
	file         string
	offset, size int64
	// time is the start of its last statement, in whole seconds, by the clock of the server that first wrote it.
	time time.Time
	// own says that it changes only the table pentad.token.
	own bool
}

// scanner finds the transactions in consecutive files. In a relay log, a transaction may go on in the next file.
type scanner struct {
	// found gets each transaction. It may be nil.
	found func(transaction)
	// before is the state at the start of the last file that was read, and format is the size of that file's first event.
	before []gtid
	format int64

	current    *transaction
	standalone bool // the transaction is one statement without a commit
	foreign    bool // it has touched another table than pentad.token
}

// file scans one file. If found is nil, it stops at the first transaction.
func (s *scanner) file(ctx context.Context, dataDir, name string) error {
	f, err := os.Open(inFolder(dataDir, name))
	if err != nil {
		return err
	}
	defer f.Close()
	if err := s.read(ctx, name, f); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// read ignores an incomplete event at the end, which a crash or a running server leaves there.
func (s *scanner) read(ctx context.Context, name string, from io.Reader) error {
	s.before, s.format = nil, 0
	r := bufio.NewReaderSize(from, headerSize+maxBody)
	magic, err := r.Peek(len(binlogMagic))
	if err != nil {
		return unlessEnd(err)
	}
	if string(magic) != binlogMagic {
		return errNoBinlog
	}
	_, _ = r.Discard(len(binlogMagic))
	for offset := int64(len(binlogMagic)); ctx.Err() == nil; {
		header, err := r.Peek(headerSize)
		if err != nil {
			return unlessEnd(err)
		}
		size := int64(binary.LittleEndian.Uint32(header[9:]))
		if size == 0 { // after a power cut, a file may end with zeros
			return nil
		}
		if size < headerSize {
			return fmt.Errorf("%w: the event at %d has %d bytes", errNoBinlog, offset, size)
		}
		event, err := r.Peek(int(min(size, headerSize+maxBody)))
		if err != nil {
			return unlessEnd(err)
		}
		ends, err := s.event(name, offset, size, event)
		if err != nil {
			return fmt.Errorf("%w: the event at %d", err, offset)
		}
		if s.found == nil && s.current != nil {
			return nil
		}
		if _, err := r.Discard(int(size)); err != nil {
			return unlessEnd(err)
		}
		if ends {
			s.found(*s.current)
			s.current = nil
		}
		offset += size
	}
	return ctx.Err()
}

func unlessEnd(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// event reports whether an event ends the current transaction.
func (s *scanner) event(name string, offset, size int64, event []byte) (ends bool, _ error) {
	kind, body := event[4], event[headerSize:]
	switch kind {
	case encryptionEvent:
		return false, errEncrypted
	case formatEvent:
		if s.format == 0 {
			s.format = size
		}
		return false, nil
	case gtidListEvent:
		return false, s.list(body)
	case rotateEvent, stopEvent, checkpointEvent:
		return false, nil
	case gtidEvent: // the sequence number (8 bytes), the domain (4) and flags (1)
		if len(body) < 13 {
			return false, errNoBinlog
		}
		id := gtid{binary.LittleEndian.Uint32(body[8:]), binary.LittleEndian.Uint32(event[5:]), binary.LittleEndian.Uint64(body)}
		s.current, s.standalone, s.foreign = &transaction{gtid: id, file: name, offset: offset}, body[12]&1 != 0, false
	}
	t := s.current
	if t == nil {
		return false, nil
	}
	t.size += size
	t.time = time.Unix(int64(binary.LittleEndian.Uint32(event)), 0).UTC()
	switch kind {
	case tableMapEvent: // the table's id (6 bytes), flags (2), and two names, each with its length before it and a zero after it
		s.foreign = s.foreign || len(body) < 8 || !bytes.HasPrefix(body[8:], []byte("\x06pentad\x00\x05token\x00"))
		t.own = !s.foreign
	case xidEvent, xaPrepareEvent:
		return true, nil
	case incidentEvent:
		return s.standalone, nil
	case queryEvent, compressedQueryEvent:
		s.foreign, t.own = true, false
		return s.standalone || kind == queryEvent && endsTransaction(body), nil
	}
	return false, nil
}

// list reads a number (4 bytes, with flags in the highest 4 bits), and then each domain (4), server (4) and sequence number (8).
func (s *scanner) list(body []byte) error {
	if len(body) < 4 {
		return errNoBinlog
	}
	count := int(binary.LittleEndian.Uint32(body) & (1<<28 - 1))
	if count > (len(body)-4)/16 {
		return errNoBinlog
	}
	s.before = nil
	for i := range count {
		entry := body[4+16*i:]
		s.before = append(s.before, gtid{binary.LittleEndian.Uint32(entry), binary.LittleEndian.Uint32(entry[4:]), binary.LittleEndian.Uint64(entry[8:])})
	}
	return nil
}

// endsTransaction reports whether a query event is COMMIT or ROLLBACK. Its body has 13 fixed bytes, status variables, a database's name with
// a zero after it, the statement, and perhaps a checksum of 4 bytes.
func endsTransaction(body []byte) bool {
	if len(body) < 13 {
		return false
	}
	start := 13 + int(binary.LittleEndian.Uint16(body[11:])) + int(body[8]) + 1
	for _, word := range []string{"COMMIT", "ROLLBACK"} {
		if rest, ok := bytes.CutPrefix(body[min(start, len(body)):], []byte(word)); ok && (len(rest) == 0 || len(rest) == 4) {
			return true
		}
	}
	return false
}

// filesSince returns the last files of a binlog, so that they contain all wanted transactions. It relies on wanted transactions being newer
// than the others. whole is false if some of them were in files that are gone.
func filesSince(ctx context.Context, dataDir string, files []string, wanted func(gtid) bool) (_ []string, whole bool, _ error) {
	for i := len(files) - 1; i >= 0; i-- {
		var s scanner
		if err := s.file(ctx, dataDir, files[i]); err != nil {
			return nil, false, err
		}
		earlier := s.format == 0 // a crash has left the file empty
		for _, g := range s.before {
			earlier = earlier || wanted(g)
		}
		if !earlier {
			return files[i:], true, nil
		}
	}
	return files, false, nil
}
