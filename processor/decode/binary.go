package decode

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"unicode/utf8"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/internal/strict"
)

// ErrNotLookedUp is returned for a record whose schema nobody has looked up. It is not the record's fault, and decides nothing about it.
var ErrNotLookedUp = errors.New("internal error: a record was decoded before its schema was fetched from the schema registry")

// Schemas says how the records of an Avro or Protobuf source are written and read.
type Schemas struct {
	Format schema.Format
	Reader *schema.Type // the job's; nil reads each record as its writer's schema has it
	// Writer is the type of all records, which have no header. If it is nil, they are in Confluent's wire format, and Writers knows their ids.
	Writer  *schema.Type
	Writers schema.Writers
	// Noted, if set, is where the caller puts the type of the next record, if its log tells it. Such a record has no header either.
	Noted **schema.Type

	JSON    bool // records that are not in the wire format are JSON
	Connect bool // and are read as Connect reads them
	Exact   bool // decimals stay decimals; else they become floats
	// SignedZeros makes -0 unusable.
	SignedZeros bool
}

// Binary decodes Avro or Protobuf records. For each writer's type it makes a plan once, which reads the wanted fields and steps over the others.
type Binary struct {
	Schemas
	paths [][]string
	want  *schema.Want
	json  DigitKeeper
	plans map[*schema.Type]*plan
	last  struct {
		id int32
		schema.Registered
	}
	plan   *plan // of the last record; nil if it had none
	header int   // its bytes before those that the plan has read
	scan   scan
}

// maxPlans bounds the plans that a decoder keeps.
const maxPlans = 1024

// plan reads the records of one writer's type.
type plan struct {
	writer  *schema.Type
	written schema.Hash
	avro    *avroPlan
	message *message
	remark  *Remark
}

// NewBinary returns a decoder of the wanted fields, each a path of names.
func NewBinary(s Schemas, wanted [][]string) (d *Binary, err error) {
	d = &Binary{Schemas: s, paths: wanted, want: schema.NewWant(wanted), plans: make(map[*schema.Type]*plan)}
	if s.JSON && s.Connect {
		var c *Connect
		c, err = NewConnect(wanted)
		d.json, c.Exact = c, s.Exact
	} else if s.JSON {
		d.json, err = NewJSON(wanted)
	}
	return d, err
}

// KeepDigits is as for JSON, and concerns the records that are JSON.
func (d *Binary) KeepDigits(slots []int) {
	if d.json != nil {
		d.json.KeepDigits(slots)
	}
}

// Written returns the hash of the type that the last record was read with, or zeros if it got none.
func (d *Binary) Written() schema.Hash {
	if d.plan == nil {
		return schema.Hash{}
	}
	return d.plan.written
}

// Decode implements Decoder. It may also fail with ErrNotLookedUp.
func (d *Binary) Decode(record []byte, row *Row) error {
	previous := d.plan
	d.plan = nil
	id, framed := schema.IDOf(record)
	switch {
	case len(record) > MaxRecord:
		return tooLong(len(record))
	case record == nil:
		return fmt.Errorf("%w: its value is null", ErrMalformed)
	case d.Noted != nil && *d.Noted != nil:
		return d.explain(d.read(*d.Noted, previous, record, 0, row), record)
	case d.Writer != nil:
		return d.explain(d.read(d.Writer, previous, record, 0, row), record)
	case !framed && d.json != nil:
		return d.json.Decode(record, row)
	case !framed && isObject(record):
		return fmt.Errorf("%w: it is JSON, not %s in Confluent's wire format (to accept both, set %w in the job's source)", ErrMalformed, d.Format, strict.Setting("unframed: json"))
	case !framed:
		return fmt.Errorf("%w: not in Confluent's wire format, which begins with a zero byte and a schema id", ErrMalformed)
	}
	if err := d.lookUp(id); err != nil {
		return err
	}
	writer, other, body := d.typeOf(record)
	switch {
	case writer == nil:
		return fmt.Errorf("%w: the message index in the record's Confluent header matches no Protobuf message of schema %d: check the producer's serializer", ErrMalformed, id)
	case other != nil && d.Reader == nil:
		return fmt.Errorf("%w: schema %d: the record's Protobuf message type is ambiguous. The message index in the record's header means %s or %s, because producers number nested types differently: set `schema` and `message` in the job's source to choose one",
			ErrMalformed, id, writer, other)
	}
	if err := d.read(writer, previous, record, len(record)-len(body), row); err != nil {
		return fmt.Errorf("%w: schema %d: %w", ErrMalformed, id, err)
	}
	if other != nil {
		row.Doubt("a record is read as " + writer.Name + ", and some clients mean " + other.Name + " by its header: declare nested messages before maps")
	}
	return nil
}

// typeOf returns the type that a record's header names, and what follows the header. If clients disagree on what it names, t is the job's message
// and other is the other one.
func (d *Binary) typeOf(record []byte) (t, other *schema.Type, body []byte) {
	t, written, body := d.last.Schema.TypesOf(record)
	switch {
	case t == written || written == nil:
		return t, nil, body
	case t == nil || t.Kind == schema.Map:
		return written, nil, body
	case d.Reader != nil && !d.Reader.Answers(written):
		return t, written, body
	}
	return written, t, body
}

// lookUp sets last to an id whose records can be read.
func (d *Binary) lookUp(id int32) error {
	if id != d.last.id {
		var r schema.Registered
		known := false
		if d.Writers != nil {
			r, known = d.Writers.Known(id)
		}
		if !known {
			return ErrNotLookedUp
		}
		d.last.id, d.last.Registered = id, r
	}
	switch s := d.last.Schema; {
	case s == nil:
		return fmt.Errorf("%w: schema %d %s", ErrMalformed, id, d.last.Refusal)
	case s.Format != d.Format:
		return fmt.Errorf("%w: schema %d is %s, not %s", ErrMalformed, id, s.Format, d.Format)
	}
	return nil
}

// explain adds to the error of a record without a header what else the record seems to be.
func (d *Binary) explain(err error, record []byte) error {
	if err == nil {
		return nil
	}
	var broken *corruptError
	if errors.As(err, &broken) {
		if id, ok := schema.IDOf(record); ok && id < 1<<24 {
			return fmt.Errorf("%w: %w; the record looks like Confluent's wire format, with schema id %d (set %w to read that)",
				ErrMalformed, err, id, strict.Setting("framing: confluent"))
		}
		if isObject(record) {
			return fmt.Errorf("%w: it is JSON, not %s", ErrMalformed, d.Format)
		}
	}
	return fmt.Errorf("%w: %w", ErrMalformed, err)
}

func isObject(record []byte) bool {
	record = bytes.TrimSpace(record)
	return len(record) > 1 && record[0] == '{' && record[len(record)-1] == '}'
}

// read decodes what follows the header of a record.
func (d *Binary) read(writer *schema.Type, previous *plan, record []byte, start int, row *Row) error {
	d.header = start
	d.plan = previous
	if previous == nil || previous.writer != writer {
		d.plan = d.planOf(writer)
	}
	row.Reset()
	row.Remark = d.plan.remark
	s := &d.scan
	*s = scan{b: record, i: start, row: row, scratch: s.scratch[:0], steps: stepsFor(len(record)), exact: d.Exact, signedZeros: d.SignedZeros}
	if d.plan.message != nil {
		s.enter(d.plan.message)
		s.message(d.plan.message, len(record))
	} else if s.avro(d.plan.avro, 0); s.err == nil && s.i < len(record) {
		s.broken("bytes after the last field")
	}
	if _, corrupt := s.err.(*corruptError); s.err != nil && !corrupt {
		return SchemaError{s.err}
	}
	return s.err
}

func (d *Binary) planOf(writer *schema.Type) *plan {
	p := d.plans[writer]
	if p != nil {
		return p
	}
	p = &plan{writer: writer, written: writer.Written()}
	reader := d.Reader
	if reader == nil {
		reader = writer
	}
	if d.Format == schema.Avro {
		all := avroPlans{made: make(map[avroPlace]*avroPlan)}
		p.avro = all.plan(writer, reader, d.want)
		p.remark = all.remark
	} else {
		p.message = planMessage(writer, reader, d.want)
		if !reader.Answers(writer) {
			p.message.misfit = misfit(d.want, writer, reader)
		}
	}
	if !d.Exact {
		p.remark = roundedFields(p.remark, writer, d.paths)
	}
	if len(d.plans) == maxPlans {
		clear(d.plans)
	}
	d.plans[writer] = p
	return p
}

func misfit(w *schema.Want, writer, reader *schema.Type) error {
	what := "field " + w.Path
	if w.Path == "" {
		what = "the record"
	}
	return fmt.Errorf("%s has the type %s, but the job's schema expects %s", what, writer, reader)
}

// scan is a pass over one record. After an error it stands at the record's end, and reads zeros.
type scan struct {
	b           []byte
	i           int
	row         *Row
	scratch     []byte // texts that are not in the record as they are
	steps       int    // that are left
	exact       bool   // the same
	signedZeros bool   // the same
	err         error
}

// stepsFor bounds the values of an Avro record: some take no bytes, so a short record could claim any number of them.
func stepsFor(size int) int { return 4096 + 16*size }

// corruptError says that bytes are not of their type.
type corruptError struct {
	what string
	at   int
}

// Error implements error.
func (e *corruptError) Error() string { return fmt.Sprintf("%s at byte %d", e.what, e.at) }

func (s *scan) broken(what string) { s.fail(&corruptError{what, s.i}) }

func (s *scan) fail(err error) {
	if s.err == nil {
		s.err = err
	}
	s.i = len(s.b)
}

func (s *scan) uvarint() (v uint64) {
	for shift := uint(0); s.i < len(s.b); shift += 7 {
		c := s.b[s.i]
		if shift == 63 && c > 1 {
			s.broken("a number beyond 64 bits")
			return 0
		}
		s.i++
		if v |= uint64(c&0x7f) << shift; c < 0x80 {
			return v
		}
	}
	s.broken("the record ends too early")
	return 0
}

func unzigzag(v uint64) int64 { return int64(v>>1) ^ -int64(v&1) }

// take returns the next n bytes, or nil.
func (s *scan) take(n uint64) []byte {
	if n > uint64(len(s.b)-s.i) {
		s.broken("a value is longer than the record")
		return nil
	}
	s.i += int(n)
	return s.b[s.i-int(n) : s.i]
}

// littleEndian returns the next n bytes as a little-endian number.
func (s *scan) littleEndian(n uint64) (v uint64) {
	for k, c := range s.take(n) {
		v |= uint64(c) << (8 * k)
	}
	return v
}

func (s *scan) float(slot int, f float64) {
	if text := special.NumberText(f); text != "" {
		s.row.spoil(slot, text)
		return
	}
	if s.signedZeros && f == 0 && math.Signbit(f) {
		s.row.spoil(slot, minusZero)
		return
	}
	s.row.set(slot, crdt.Float(f))
}

func (s *scan) text(slot int, b []byte) {
	if !utf8.Valid(b) {
		s.row.spoil(slot, notText)
		return
	}
	s.row.set(slot, crdt.Text(borrow(b)))
}

// setScratchText sets a field to the text that was appended to the scratch space.
func (s *scan) setScratchText(slot int, scratch []byte) {
	s.row.set(slot, crdt.Text(borrow(scratch[len(s.scratch):])))
	s.scratch = scratch
}

func (s *scan) bytes(slot int, b []byte) {
	s.setScratchText(slot, base64.StdEncoding.AppendEncode(s.scratch, b))
}

func (s *scan) instant(slot int, ms int64) {
	s.row.Values[slot], s.row.States[slot] = crdt.Int(ms), Instant
}

// holdsOf says what a field of a kind holds that is no value.
func holdsOf(kind schema.Kind) string {
	switch kind {
	case schema.Array:
		return anArray
	case schema.Map:
		return "a map"
	case schema.Record:
		return anObject
	}
	return "a value of a type that is not known"
}
