package tokenfile

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
)

// A block has the size of a page and of a disk's sector, so that a write to one block can't tear the other. Numbers are big-endian.
//
//	offset  size
//	     0     8  "pentadT1"
//	     8     8  sequence number, which grows with each write
//	    16     8  token
//	    24     4  length of the payload
//	    28     -  payload, then zeros
//	  4092     4  CRC-32C of all bytes before it
const (
	blockSize  = 4096
	fileSize   = 2 * blockSize
	magic      = "pentadT1"
	sequenceAt = 8
	tokenAt    = 16
	lengthAt   = 24
	payloadAt  = 28
	checksumAt = blockSize - 4

	// MaxPayload is the limit of a payload, in bytes.
	MaxPayload = checksumAt - payloadAt
)

// Record is the content of a token file. A new file has the zero Record.
type Record struct {
	Token uint64
	// Payload is what the caller stored with the token.
	Payload []byte
}

type block struct {
	sequence uint64
	Record
}

func (b block) encode() []byte {
	data := make([]byte, blockSize)
	copy(data, magic)
	binary.BigEndian.PutUint64(data[sequenceAt:], b.sequence)
	binary.BigEndian.PutUint64(data[tokenAt:], b.Token)
	binary.BigEndian.PutUint32(data[lengthAt:], uint32(len(b.Payload)))
	copy(data[payloadAt:], b.Payload)
	binary.BigEndian.PutUint32(data[checksumAt:], checksum(data))
	return data
}

func checksum(data []byte) uint32 {
	return crc32.Checksum(data[:checksumAt], crc32.MakeTable(crc32.Castagnoli))
}

// decode returns false for a torn or damaged block.
func decode(data []byte) (block, bool) {
	length := binary.BigEndian.Uint32(data[lengthAt:])
	if string(data[:sequenceAt]) != magic || length > MaxPayload || binary.BigEndian.Uint32(data[checksumAt:]) != checksum(data) {
		return block{}, false
	}
	b := block{sequence: binary.BigEndian.Uint64(data[sequenceAt:])}
	b.Token = binary.BigEndian.Uint64(data[tokenAt:])
	if length > 0 {
		b.Payload = bytes.Clone(data[payloadAt : payloadAt+length])
	}
	return b, true
}

// content is a parsed file.
type content struct {
	newest block
	// spare is the offset of the other block, which the next write replaces.
	spare int64
}

// parse finds the newest valid block of a file. It returns false if there is none.
func parse(data []byte) (content, bool) {
	if len(data) != fileSize {
		return content{}, false
	}
	first, firstValid := decode(data[:blockSize])
	second, secondValid := decode(data[blockSize:])
	if firstValid && (!secondValid || first.sequence >= second.sequence) {
		return content{newest: first, spare: blockSize}, true
	}
	return content{newest: second, spare: 0}, secondValid
}
