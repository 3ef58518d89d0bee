package mirror

import (
	"errors"
	"fmt"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

// ErrCopy says that a topic is itself a copy. The mirror never copies copies, so that records can't go round in circles.
var ErrCopy = errors.New("the topic is itself a mirrored copy, and copies are not mirrored again")

// encoder turns an origin's records into the entries of one partition's copy, in order. It is pure.
type encoder struct {
	origin   Origin
	name     []byte // the text of its OriginHeader
	next     int64  // everything below this offset of the origin is copied or holds no record
	position int64  // the offset after the last record, or where the copy begins
	last     crdt.Hash
	hasher   crdt.Hasher
	texts    []byte        // of the latest entries
	headers  []crdt.Header // of the latest entries
}

// newEncoder returns the encoder of a copy that begins at an offset.
func newEncoder(o Origin, start int64) *encoder {
	return &encoder{origin: o, name: o.Append(nil), next: start, position: start}
}

// resumeEncoder returns an encoder that continues an existing copy.
func resumeEncoder(region crdt.RegionID, r Reach) *encoder {
	t := newEncoder(Origin{Region: region, Partition: r.Partition, TopicID: r.TopicID, Life: r.Life}, r.Next)
	t.position, t.last = r.Offset, r.Last
	return t
}

// record appends the entry for the origin's next record. The entry shares the record's bytes, and is valid until reset.
func (t *encoder) record(to []log.Message, r *log.Record) ([]log.Message, error) {
	if t.isCopy(r) {
		return to, fmt.Errorf("%w: the topic's record at offset %d was mirrored from %.100s; mirror the original topic instead", ErrCopy, r.Offset, r.Headers[len(r.Headers)-2].Value)
	}
	if r.Offset < t.next {
		return to, nil // reading began between the last record and next
	}
	first := len(t.headers)
	t.headers = append(t.headers, r.Headers...)
	t.headers = append(t.headers, crdt.Header{Key: OriginHeader, Value: t.name},
		crdt.Header{Key: RecordHeader, Value: t.text(recordHeader{t.next, r.Offset, r.Timestamp}.append)})
	t.next, t.position, t.last = r.Offset+1, r.Offset+1, r.Hash(&t.hasher)
	return append(to, t.message(r.Key, r.Value, first)), nil
}

// mark appends a mark which says that all offsets below next are copied or hold no record.
func (t *encoder) mark(to []log.Message, next, end, heard int64) []log.Message {
	first := len(t.headers)
	m := Progress{From: t.next, Next: max(t.next, next), End: max(end, next), Heard: heard, Offset: t.position, Last: t.last}
	t.headers = append(t.headers, crdt.Header{Key: OriginHeader, Value: t.name},
		crdt.Header{Key: MarkHeader, Value: t.text(m.Append)})
	t.next = m.Next
	return append(to, t.message(nil, nil, first))
}

// reset invalidates all entries, so that their memory can be used again.
func (t *encoder) reset() { t.texts, t.headers = t.texts[:0], t.headers[:0] }

func (t *encoder) text(appendTo func([]byte) []byte) []byte {
	first := len(t.texts)
	t.texts = appendTo(t.texts)
	return t.texts[first:len(t.texts):len(t.texts)]
}

func (t *encoder) message(key, value []byte, firstHeader int) log.Message {
	return log.Message{Topic: Topic(t.origin.Region, t.origin.Topic), Partition: t.origin.Index, Key: key, Value: value,
		Headers: t.headers[firstHeader:len(t.headers):len(t.headers)]}
}

// isCopy reports whether a mirror wrote this record of the origin. An application that passes on headers may write a record
// with a mirror's headers to its own topic. The headers then name another topic, and the record is not a copy.
func (t *encoder) isCopy(r *log.Record) bool {
	n := len(r.Headers)
	if n < 2 || r.Headers[n-2].Key != OriginHeader {
		return false
	}
	o, err := ParseOrigin(r.Headers[n-2].Value)
	if err != nil { // perhaps a newer format
		return namedAsCopy(t.origin.Topic)
	}
	return Topic(o.Region, o.Topic) == t.origin.Topic && o.Index == t.origin.Index
}

// namedAsCopy reports whether a topic is named like a copy.
func namedAsCopy(topic string) bool {
	region, _, dotted := strings.Cut(topic, ".")
	return dotted && crdt.RegionID(region).Validate() == nil
}
