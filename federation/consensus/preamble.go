package consensus

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"pentad.dev/pentad/internal/foundation/reason"
	"pentad.dev/pentad/process/planted"
)

// Each connection begins with one greeting in each direction, before raft's messages. The caller says who it is
// and which node it wants to reach. The other end says who it is and whether it accepts the call. Without
// greetings, a member of another cluster could get this cluster's votes, and with a wrong address in the
// configuration one voter could answer as two. Each end also compares the other's greeting with its certificate,
// and its data folder with the one that the cluster knows.
//
//	magic "PNTDRAFT" | version | length of the rest, 2 bytes | rest: strings, each with its length, 2 bytes
//
// New fields may only be appended. A program ignores everything after the strings that it knows. The version byte
// must not change, because a server that is upgraded first could no longer talk to the others.
const (
	preambleMagic   = "PNTDRAFT"
	preambleVersion = 2
	preambleHead    = len(preambleMagic) + 1 + 2
	preambleMax     = 8 << 10
	refusalMax      = 1 << 10
)

// greeting is what one end of a connection sends.
type greeting struct {
	cluster, node, folder string // the sender
	listed                uint64 // the sender's last applied command, if its table names its own folder; else 0. See memberFolders
	callee                string // from the caller: the node that it wants to reach, if known
	refusal               string // from the other end: why it refuses the call, or ""
}

func (g greeting) encode() []byte {
	b := append([]byte(preambleMagic), preambleVersion, 0, 0)
	listed := strconv.FormatUint(g.listed, 10)
	for _, s := range []string{g.cluster, g.node, g.folder, listed, g.callee, g.refusal[:min(len(g.refusal), refusalMax)]} {
		b = binary.BigEndian.AppendUint16(b, uint16(len(s)))
		b = append(b, s...)
	}
	binary.BigEndian.PutUint16(b[preambleHead-2:], uint16(len(b)-preambleHead))
	return b
}

// readGreeting reads exactly one greeting. If the greeting is invalid, the error wraps ErrPeer.
func readGreeting(r io.Reader) (g greeting, err error) {
	var head [preambleHead]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return g, fmt.Errorf("%w: it sent no greeting: %w", ErrPeer, err)
	}
	if string(head[:len(preambleMagic)]) != preambleMagic {
		return g, fmt.Errorf("%w: it does not speak this protocol: it begins with %q", ErrPeer, head[:len(preambleMagic)])
	}
	if v := head[len(preambleMagic)]; v != preambleVersion {
		return g, fmt.Errorf("%w: it uses version %d of the protocol, but this program uses version %d", ErrPeer, v, preambleVersion)
	}
	size := binary.BigEndian.Uint16(head[preambleHead-2:])
	if size > preambleMax {
		return g, fmt.Errorf("%w: its greeting has %d bytes, but the limit is %d", ErrPeer, size, preambleMax)
	}
	rest := make([]byte, size)
	if _, err := io.ReadFull(r, rest); err != nil {
		return g, fmt.Errorf("%w: its greeting is incomplete: %w", ErrPeer, err)
	}
	var listed string
	for _, s := range []*string{&g.cluster, &g.node, &g.folder, &listed, &g.callee, &g.refusal} {
		if len(rest) < 2 || len(rest)-2 < int(binary.BigEndian.Uint16(rest)) {
			return greeting{}, fmt.Errorf("%w: its greeting is invalid", ErrPeer)
		}
		n := int(binary.BigEndian.Uint16(rest))
		*s, rest = string(rest[2:2+n]), rest[2+n:]
	}
	if g.listed, err = strconv.ParseUint(listed, 10, 64); err != nil || strconv.FormatUint(g.listed, 10) != listed {
		return greeting{}, fmt.Errorf("%w: its greeting is invalid", ErrPeer)
	}
	return g, nil
}

// parties checks both ends of a connection.
type parties struct {
	identity func() (node, folder, cluster string)
	listed   func() uint64                                // the value for this node's greeting
	applied  func() uint64                                // index of the last command that this node has applied
	folderOf func(node string) string                     // returns "" for an unknown folder; nil: not checked
	certOf   func(cert *x509.Certificate) (string, error) // returns the node that a certificate was issued for; nil: not checked
	trust    planted.Fault                                // tests only: accept every peer

	trustSenders planted.Fault // tests only: do not compare the sender in a message with the peer of its connection
}

// self returns this node's greeting.
func (p parties) self() (g greeting) {
	g.node, g.folder, g.cluster = p.identity()
	if p.listed != nil {
		g.listed = p.listed()
	}
	return g
}

// wrongCertificate returns why the peer's certificate does not fit its greeting, or "" if it does.
func (p parties) wrongCertificate(g greeting, c net.Conn) string {
	encrypted, ok := c.(*tls.Conn)
	if p.certOf == nil || !ok {
		return ""
	}
	owner, err := p.certOf(encrypted.ConnectionState().PeerCertificates[0])
	switch {
	case err != nil:
		return fmt.Sprintf("it claims to be %s, but its certificate names no node: %v", g.node, err)
	case owner != g.node:
		return fmt.Sprintf("it claims to be %s, but its certificate belongs to %s", g.node, owner)
	}
	return ""
}

// answer returns this node's answer to a caller's greeting.
func (p parties) answer(caller greeting, c net.Conn) greeting {
	g := p.self()
	switch wrongCertificate, replaced := p.wrongCertificate(caller, c), p.replaced(caller); {
	case p.trust.Active():
	case g.cluster == "":
		g.refusal = fmt.Sprintf("%s is not enrolled in a cluster", g.node)
	case caller.cluster != g.cluster:
		g.refusal = fmt.Sprintf("%s "+reason.WrongClusterText+" %s, but %s "+reason.WrongClusterText+" %q",
			g.node, g.cluster, caller.node, caller.cluster)
	case caller.node == g.node:
		g.refusal = fmt.Sprintf("both ends are %s, with the folders %s and %s", g.node, g.folder, caller.folder)
	case caller.callee != "" && caller.callee != g.node:
		g.refusal = fmt.Sprintf(reason.WrongServerText+" %s, but this is %s", caller.callee, g.node)
	case wrongCertificate != "":
		g.refusal = wrongCertificate
	case replaced != "":
		g.refusal = replaced
	}
	return g
}

// sender returns the node that must be the sender of all messages on a caller's connection, or "" if that is not
// checked.
func (p parties) sender(caller greeting) string {
	if p.trust.Active() || p.trustSenders.Active() {
		return ""
	}
	return caller.node
}

// receive exchanges greetings with a caller. After an error the connection must be closed.
func (p parties) receive(c net.Conn, timeout time.Duration) (caller greeting, err error) {
	c.SetDeadline(time.Now().Add(timeout))
	if caller, err = readGreeting(c); err != nil {
		return caller, err
	}
	mine := p.answer(caller, c)
	if _, err := c.Write(mine.encode()); err != nil {
		return caller, err
	}
	if mine.refusal != "" {
		return caller, fmt.Errorf("%w: %s", ErrPeer, mine.refusal)
	}
	return caller, c.SetDeadline(time.Time{})
}

// call exchanges greetings with a node that this node has called. means is the id of that node, or "" if unknown.
func (p parties) call(c net.Conn, callee string, timeout time.Duration) (other greeting, err error) {
	c.SetDeadline(time.Now().Add(timeout))
	mine := p.self()
	mine.callee = callee
	if mine.cluster == "" && !p.trust.Active() {
		return other, ErrNotEnrolled
	}
	if _, err := c.Write(mine.encode()); err != nil {
		return other, err
	}
	if other, err = readGreeting(c); err != nil {
		return other, err
	}
	switch wrongCertificate, replaced := p.wrongCertificate(other, c), p.replaced(other); {
	case p.trust.Active():
	case other.refusal != "":
		return other, fmt.Errorf("%w: %s %s", ErrPeer, reason.PeerSaysText, other.refusal)
	case other.cluster != mine.cluster:
		return other, fmt.Errorf("%w: %s %s %q, but this node belongs to %s", ErrPeer, other.node, reason.WrongClusterText,
			other.cluster, mine.cluster)
	case callee != "" && other.node != callee:
		return other, fmt.Errorf("%w: %s %s, but %s answered", ErrPeer, reason.WrongServerText, callee, other.node)
	case wrongCertificate != "":
		return other, fmt.Errorf("%w: %s", ErrPeer, wrongCertificate)
	case replaced != "":
		return other, fmt.Errorf("%w: %s", ErrPeer, replaced)
	}
	return other, c.SetDeadline(time.Time{})
}
