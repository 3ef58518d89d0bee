package pgwire

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"io"
	"net"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/sql/pgcatalog"
	"github.com/watershed-db/watershed/region/api/pgwire/datum"
)

const (
	// maxMessage bounds a client's message, and maxGreeting its first one.
	maxMessage, maxGreeting = 1 << 20, 10_000
	// maxPassword is PostgreSQL's bound. A token with 200 groups is longer than a greeting.
	maxPassword = 65_535
	// messageWithin is how long a client has for the rest of a message that it has begun, and to take a part of an answer.
	messageWithin = 30 * time.Second
	// sendAt is the size at which a part of an answer is sent.
	sendAt = 32 << 10
)

// reader reads a client's messages. pgproto3's Backend can't tell an idle client from one that stops within a message, and reuses its
// messages, so only its decoders are used.
type reader struct{ *bufio.Reader }

// body reads a length, and what it counts.
func (r reader) body(most int) ([]byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	size := int64(binary.BigEndian.Uint32(head[:])) - int64(len(head))
	switch {
	case size < 0:
		return nil, errorf(protocolViolation, "", "a message has an invalid length")
	case size > int64(most):
		return nil, errorf(limitExceeded, "", "a message has %d bytes; at most %d are read", size, most)
	}
	b := make([]byte, size)
	_, err := io.ReadFull(r, b)
	return b, err
}

// message reads a message that begins with its type.
func (r reader) message(most int) (pgproto3.FrontendMessage, error) {
	kind, err := r.ReadByte()
	if err != nil {
		return nil, err
	}
	m := newMessage(kind)
	if m == nil {
		return nil, errorf(protocolViolation, "", "a message has the unexpected type %q", kind)
	}
	b, err := r.body(most)
	if err == nil && m.Decode(b) != nil {
		err = errorf(protocolViolation, "", "a message of the type %q is malformed", kind)
	}
	return m, err
}

func newMessage(kind byte) pgproto3.FrontendMessage {
	switch kind {
	case 'Q':
		return new(pgproto3.Query)
	case 'P':
		return new(pgproto3.Parse)
	case 'B':
		return new(pgproto3.Bind)
	case 'D':
		return new(pgproto3.Describe)
	case 'E':
		return new(pgproto3.Execute)
	case 'C':
		return new(pgproto3.Close)
	case 'H':
		return new(pgproto3.Flush)
	case 'S':
		return new(pgproto3.Sync)
	case 'X':
		return new(pgproto3.Terminate)
	case 'p':
		return new(pgproto3.PasswordMessage)
	}
	return nil
}

// writer gathers messages for a client. After its first error it sends nothing.
type writer struct {
	conn     net.Conn
	pending  []byte
	failed   error
	patience time.Duration // that the client has beyond messageWithin
}

func (w *writer) send(m pgproto3.BackendMessage) {
	b, err := m.Encode(w.pending)
	w.failed = cmp.Or(w.failed, err)
	w.add(b)
}

// add makes b what is pending, and sends it if it is enough.
func (w *writer) add(b []byte) {
	w.pending = b
	if len(b) >= sendAt {
		w.flush()
	}
}

func (w *writer) flush() {
	if w.failed == nil && len(w.pending) > 0 {
		w.conn.SetWriteDeadline(time.Now().Add(messageWithin + w.patience))
		_, w.failed = w.conn.Write(w.pending)
	}
	w.pending = w.pending[:0]
	if cap(w.pending) > 4*sendAt { // it has held a large row
		w.pending = nil
	}
}

// field says how a column is sent.
type field struct {
	name     string
	of       pgcatalog.Type
	inBinary bool
}

// describe sends the description of rows, or says that there are none.
func (w *writer) describe(fields []field) {
	if len(fields) == 0 {
		w.send(&pgproto3.NoData{})
		return
	}
	m := &pgproto3.RowDescription{}
	for _, f := range fields {
		d := pgproto3.FieldDescription{Name: []byte(withoutZeros(f.name)), DataTypeOID: f.of.OID, DataTypeSize: f.of.Size, TypeModifier: -1}
		if f.inBinary {
			d.Format = pgproto3.BinaryFormat
		}
		m.Fields = append(m.Fields, d)
	}
	w.send(m)
}

// appendDataRow appends the message of a row.
func appendDataRow(b []byte, fields []field, values []crdt.Value, zone *time.Location) ([]byte, error) {
	start := len(b)
	b, err := appendValues(append(b, 'D', 0, 0, 0, 0), fields, values, zone)
	return sized(b, start), err
}

// appendValues appends the number of values, and each after its length. It writes them in place, since there may be millions.
func appendValues(b []byte, fields []field, values []crdt.Value, zone *time.Location) (_ []byte, err error) {
	const null = 1<<32 - 1
	b = binary.BigEndian.AppendUint16(b, uint16(len(fields)))
	for i, f := range fields {
		b = binary.BigEndian.AppendUint32(b, null)
		if values[i].IsNull() {
			continue
		}
		start := len(b)
		if b, err = f.append(b, values[i], zone); err != nil {
			return b, err
		}
		binary.BigEndian.PutUint32(b[start-4:], uint32(len(b)-start))
	}
	return b, nil
}

// append appends a value that is not null.
func (f field) append(b []byte, v crdt.Value, zone *time.Location) ([]byte, error) {
	b, err := datum.Append(b, v, f.of, datum.Form{Binary: f.inBinary, Zone: zone})
	if err != nil {
		return b, errorf(dataException, "", "column %s: %v", f.name, err)
	}
	return b, nil
}

// sized fills in the length of the last message in b, which begins at start.
func sized(b []byte, start int) []byte {
	binary.BigEndian.PutUint32(b[start+1:], uint32(len(b)-start-1))
	return b
}
