package intent

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/internal/foundation/audit"
	"pentad.dev/pentad/unitization/switchover"
)

// ErrSnapshot means that bytes aren't a complete snapshot of a known version.
var ErrSnapshot = errors.New("invalid snapshot")

// Restore replaces the whole state with a snapshot. If it returns an error, nothing has changed. Open cursors end
// with ErrCompacted. The feed restarts, with its floor at the present revision.
func (f *FSM) Restore(r io.Reader) error {
	next, answers, err := f.read(r)
	if err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.replace(next, answers)
	return nil
}

// replace replaces the present state. The caller holds the lock.
func (f *FSM) replace(next state, answers *answers) {
	f.state, f.answers, f.checksums = next, answers, nil
	if !f.config.broken.has(brokenCursors) {
		f.restores++
	}
	for kind, h := range f.histories {
		h.reset(kind, next.objects, next.revision)
	}
	f.restartFeed()
	f.notifyOwnership()
	f.notifyMembers()
	f.notifyProgress()
}

// read decodes a snapshot completely, or returns an error.
func (f *FSM) read(r io.Reader) (state, *answers, error) {
	in := &frameReader{r: bufio.NewReaderSize(r, 64<<10), hash: sha256.New()}
	magic := make([]byte, len(snapshotMagic))
	if err := in.full(magic); err != nil {
		return state{}, nil, err
	}
	if string(magic) != snapshotMagic {
		return state{}, nil, fmt.Errorf("%w: it begins with %q, but must begin with %q", ErrSnapshot, magic, snapshotMagic)
	}
	p := &decodedSnapshot{f: f, state: newState(), answers: newAnswers(f.config.answers)}
	for {
		frame, err := in.frame()
		if err == nil && frame == nil {
			err = p.complete()
		} else if err == nil {
			err = p.add(frame)
		}
		if err != nil || frame == nil {
			return p.state, p.answers, err
		}
	}
}

// decodedSnapshot holds what the frames of a snapshot have contained so far.
type decodedSnapshot struct {
	f       *FSM
	header  *intentpb.Header
	state   state
	answers *answers
	last    string // key of the last object
	// lastExpiry is the name of the last expired cluster.
	lastExpiry string
	// lastServer is the name of the last server, and lastToken the hash of the last token.
	lastServer, lastToken string
	// lastInvitation is the hash of the last invitation, and lastIdentity the name of the last identity.
	lastInvitation, lastIdentity string
	// lastLease is the key of the last lease.
	lastLease string
	// owned is true if the snapshot contained the ownership. The oldest snapshots have none.
	owned bool
	trail []string
}

func (p *decodedSnapshot) add(frame *intentpb.Frame) error {
	if first := frame.GetHeader(); (p.header == nil) != (first != nil) {
		return fmt.Errorf("%w: it must have exactly one header, at the start", ErrSnapshot)
	}
	switch part := frame.GetPart().(type) {
	case *intentpb.Frame_Header:
		p.header = part.Header
		p.state.incarnation, p.state.revision = p.header.GetIncarnation(), p.header.GetRevision()
		p.state.applied = p.header.GetApplied()
		return p.beginMembers()
	case *intentpb.Frame_Ownership:
		return p.addOwnership(part.Ownership)
	case *intentpb.Frame_Server:
		return p.addServer(part.Server)
	case *intentpb.Frame_Token:
		return p.addToken(part.Token)
	case *intentpb.Frame_Invitation:
		return p.addInvitation(part.Invitation)
	case *intentpb.Frame_Identity:
		return p.addIdentity(part.Identity)
	case *intentpb.Frame_Lease:
		return p.addLease(part.Lease)
	case *intentpb.Frame_Cluster:
		return p.addExpiry(part.Cluster)
	case *intentpb.Frame_Object:
		return p.addObject(part.Object)
	case *intentpb.Frame_Audit:
		p.trail = append(p.trail, part.Audit)
		return nil
	case *intentpb.Frame_Answer:
		id := part.Answer.GetId()
		if len(id) != IDSize {
			return fmt.Errorf("%w: answer %x: its id must have %d bytes", ErrSnapshot, id, IDSize)
		}
		if _, twice := p.answers.get(id); twice {
			return fmt.Errorf("%w: answer %x is there twice", ErrSnapshot, id)
		}
		p.answers.add(id, part.Answer.GetResult())
		return nil
	}
	return fmt.Errorf("%w: it has a part that this version does not know", ErrSnapshot)
}

func (p *decodedSnapshot) addOwnership(encoded []byte) error {
	if p.owned || p.last != "" || p.answers.len() > 0 {
		return fmt.Errorf("%w: it must have at most one ownership, right after the header", ErrSnapshot)
	}
	ownership, err := switchover.DecodeState(encoded)
	if err != nil {
		return fmt.Errorf("%w: ownership: %w", ErrSnapshot, err)
	}
	p.state.ownership, p.owned = ownership, true
	return nil
}

func (p *decodedSnapshot) addObject(m *intentpb.Object) error {
	object, err := p.f.readObject(m)
	if err != nil {
		return err
	}
	k := key(object.Kind, object.Name)
	switch {
	case p.answers.len() > 0 || p.lastExpiry != "" || p.last >= k:
		return fmt.Errorf("%w: %s %q: out of order", ErrSnapshot, object.Kind, object.Name)
	case object.Created > object.Revision || object.Revision > p.state.revision:
		return fmt.Errorf("%w: %s %q: created at %d, changed at %d: must be at most %d",
			ErrSnapshot, object.Kind, object.Name, object.Created, object.Revision, p.state.revision)
	}
	p.last = k
	p.state.objects = p.state.with(object)
	return nil
}

func (p *decodedSnapshot) complete() error {
	objects, answers := uint64(p.state.tree.Len()), uint64(p.answers.len())
	if p.header == nil || p.header.GetObjects() != objects || p.header.GetAnswers() != answers {
		return fmt.Errorf("%w: it has %d objects and %d answers, but its header says %d and %d",
			ErrSnapshot, objects, answers, p.header.GetObjects(), p.header.GetAnswers())
	}
	if err := errors.Join(p.completeMembers(), p.completeIdentities(), p.completeLeases()); err != nil {
		return err
	}
	var err error
	if p.state.trail, err = audit.Load(p.trail); err != nil {
		return fmt.Errorf("%w: audit trail: %w", ErrSnapshot, err)
	}
	if !p.owned && p.state.incarnation > 0 {
		p.state.ownership.Epoch = p.state.incarnation << revisionBits
	}
	return p.checkOwnership()
}

// checkOwnership checks that the ownership matches the objects: each Store, Unitization and Switchover has its part of
// the ownership, and there are no other parts.
func (p *decodedSnapshot) checkOwnership() error {
	o := p.state.ownership
	if o.Epoch < p.state.incarnation<<revisionBits {
		return fmt.Errorf("%w: ownership: epoch %d: must be at least %d, the first of incarnation %d",
			ErrSnapshot, o.Epoch, p.state.incarnation<<revisionBits, p.state.incarnation)
	}
	for i := range behaviours {
		b := &behaviours[i]
		if b.touched == nil {
			continue
		}
		parts := b.touched(switchover.State{}, o)
		n, without := 0, ""
		p.state.scan(b.kind, "", func(object *Object) bool {
			n++
			if _, ok := slices.BinarySearch(parts, object.Name); !ok {
				without = object.Name
			}
			return without == ""
		})
		if without != "" || n != len(parts) {
			return fmt.Errorf("%w: it has the ownership of %d objects of kind %s, but %d such objects: %q has none",
				ErrSnapshot, len(parts), b.kind, n, without)
		}
	}
	return nil
}

func (f *FSM) readObject(m *intentpb.Object) (*Object, error) {
	object := objectFromProto(m)
	if _, ok := f.histories[object.Kind]; !ok {
		return nil, fmt.Errorf("%w: %s %q: its kind is unknown: this version knows %q",
			ErrSnapshot, object.Kind, object.Name, f.kinds())
	}
	if f.unchecked(object.Kind) {
		return object, nil
	}
	typed, errs := decodeValue(object.Kind, object.Value)
	if len(errs) > 0 {
		return nil, fmt.Errorf("%w: %s %q: %w", ErrSnapshot, object.Kind, object.Name, errs.ToAggregate())
	}
	object.decoded = typed
	return object, nil
}

type frameReader struct {
	r    *bufio.Reader
	hash hash.Hash
}

func (in *frameReader) full(b []byte) error {
	if _, err := io.ReadFull(in.r, b); err != nil {
		return fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	in.hash.Write(b)
	return nil
}

// ReadByte implements io.ByteReader.
func (in *frameReader) ReadByte() (byte, error) {
	b, err := in.r.ReadByte()
	if err == nil {
		in.hash.Write([]byte{b})
	}
	return b, err
}

// frame reads one frame. At the end of the snapshot it verifies the checksum and returns nil.
func (in *frameReader) frame() (*intentpb.Frame, error) {
	length, err := binary.ReadUvarint(in)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	if length == 0 {
		return nil, in.end()
	}
	if length > maxFrame {
		return nil, fmt.Errorf("%w: frame of %d bytes: must have at most %d", ErrSnapshot, length, maxFrame)
	}
	encoded, err := io.ReadAll(io.LimitReader(in.r, int64(length))) // allocates only for bytes that arrive
	if err == nil && uint64(len(encoded)) < length {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	in.hash.Write(encoded)
	frame := &intentpb.Frame{}
	if err := proto.Unmarshal(encoded, frame); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	if err := checkKnown(frame.ProtoReflect()); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	return frame, nil
}

func (in *frameReader) end() error {
	want, got := in.hash.Sum(nil), make([]byte, sha256.Size)
	if err := in.full(got); err != nil {
		return err
	}
	if !bytes.Equal(want, got) {
		return fmt.Errorf("%w: its checksum is %x, but its content has %x", ErrSnapshot, got, want)
	}
	if _, err := in.r.ReadByte(); err != io.EOF {
		return fmt.Errorf("%w: it has bytes after its end", ErrSnapshot)
	}
	return nil
}
