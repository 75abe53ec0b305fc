package sample

import (
	"math"
	"slices"
)

// MaxWhole is the largest size of a marked assignment, in bytes.
const MaxWhole = 32 << 20

// Limits say how large samples are.
type Limits struct {
	// Wanted is the number of endpoints that a caller gets if its group is full. 0 means as many as the other limits allow.
	Wanted uint32
	// Endpoints limits the endpoints of the first priority, and the endpoints of all later ones together. 0 means no limit.
	Endpoints uint32
	// Bytes limits the size of a sample.
	Bytes uint32
}

// Assignment is a marked assignment, with an index of its endpoints. It is immutable, and shares the bytes from which it was read.
type Assignment struct {
	// envelope has the fields of the Any beside its value, and fields has the fields of the assignment beside its localities.
	envelope, fields []byte
	localities       []locality
	// most is the largest fraction of a locality that one caller may get, by rank.
	most [2]float64
	// callers is the smallest size of a full group.
	callers int
}

type locality struct {
	// fields has all fields except the endpoints.
	fields    []byte
	endpoints [][]byte
	// rank is 0 for the first priority, and 1 for the others.
	rank int
}

// Covering returns how many callers a group needs to have all endpoints of the first priority.
func (a *Assignment) Covering() int { return int(math.Ceil(1 / a.most[0])) }

// fit applies the limits to an assignment of the given size. It returns false if there are too many localities.
func (a *Assignment) fit(limits Limits, size int) bool {
	const framing = 8 // the tag and the length of a message
	room := int(limits.Bytes) - len(a.envelope) - len(a.fields) - framing
	var endpoints, bytes [2]int
	for _, l := range a.localities {
		longest := 0
		for _, e := range l.endpoints {
			longest = max(longest, len(e))
		}
		room -= framing + len(l.fields) + longest*min(len(l.endpoints), 2*minEndpoints)
		endpoints[l.rank] += len(l.endpoints)
		bytes[l.rank] += longest * len(l.endpoints)
	}
	granted := bytes
	if size > int(limits.Bytes) {
		if room <= int(limits.Bytes)/10 {
			return false
		}
		// The first priority takes the calls, so it may have nine tenths.
		granted[0] = min(bytes[0], room-min(bytes[1], room/10))
		granted[1] = room - granted[0]
	}
	for rank := range a.most {
		a.most[rank] = fraction(granted[rank], bytes[rank])
		if limits.Endpoints > 0 {
			a.most[rank] = min(a.most[rank], fraction(int(limits.Endpoints), endpoints[rank]))
		}
	}
	a.callers = a.Covering()
	if wanted := int(limits.Wanted); wanted > 0 {
		a.callers = max(a.callers, (endpoints[0]+endpoints[1]+wanted-1)/wanted)
	}
	return true
}

func fraction(part, whole int) float64 {
	if part >= whole {
		return 1
	}
	return float64(part) / float64(whole)
}

// rotations is the number of different samples of a window that exceeds the limits.
const rotations = 32

// Key identifies a sample. Callers with equal keys get equal bytes.
type Key struct {
	seat     Seat
	rotation int
}

// Key returns the key for a caller. If its group is too small to have all endpoints, a hash of its name decides which ones it gets.
func (a *Assignment) Key(seat Seat, hash uint64) Key {
	if float64(seat.Of)*min(a.most[0], a.most[1]) >= 1 {
		return Key{seat: seat}
	}
	return Key{seat, int(hash % rotations)}
}

// Sample returns a sample as an encoded Any without the mark. It has every locality, with the same priority and weight.
func (a *Assignment) Sample(key Key) []byte {
	value := slices.Clone(a.fields)
	var one []byte
	for _, l := range a.localities {
		one = append(one[:0], l.fields...)
		n := len(l.endpoints)
		first, count := key.seat.window(n)
		most := max(2*minEndpoints, int(math.Ceil(a.most[l.rank]*float64(n))))
		skipped := key.rotation * count / rotations
		for i := range min(count, most) {
			one = append(one, l.endpoints[(first+(skipped+i)%count)%n]...)
		}
		value = appendField(value, fieldLocalities, one)
	}
	return appendField(slices.Clone(a.envelope), fieldValue, value)
}
