package mirror

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

// These headers say where the records of a copy come from. They are text, come last in each record, two of them, and don't
// count in the records' hashes (crdt.HeaderPrefix).
const (
	// OriginHeader names the log: "1 REGION/TOPIC/PARTITION TOPIC-ID LIFE", the first number being the format's version.
	OriginHeader = crdt.HeaderPrefix + "origin"
	// RecordHeader is on a copied record: "FROM OFFSET TIMESTAMP". Of the origin's offsets FROM to OFFSET, only OFFSET holds a
	// record: this one.
	RecordHeader = crdt.HeaderPrefix + "record"
	// MarkHeader is on a progress mark, which is not a record of the origin and has neither key nor value: "FROM NEXT END
	// HEARD OFFSET HASH". The offsets from FROM to below NEXT hold no record. At HEARD, in ms since the epoch by the mirror's
	// clock, the origin's log was committed up to below END. The last record copied before the mark is the one at OFFSET-1,
	// and HASH is its hash. If there is none, OFFSET is where the copy begins and HASH is zero. Every transaction of a mirror
	// ends with a mark for each partition, so a copy always ends with one.
	MarkHeader = crdt.HeaderPrefix + "mark"
)

// FormatVersion is the format's version that this build writes, and the only one that it reads.
const FormatVersion = 1

// ErrFormat says that headers don't have this format, or have a version that this build does not read.
var ErrFormat = errors.New("the mirrored topic has a record that is not in the format that `watershed mirror` writes in this build")

// Topic returns the name of the copy of a region's topic.
func Topic(region crdt.RegionID, topic string) string { return string(region) + "." + topic }

// Origin is the log that was copied.
type Origin struct {
	Region crdt.RegionID
	log.Partition
	TopicID log.TopicID
	// Life counts the topics that the copy holds one after the other. When a topic was deleted and created again, and the
	// mirror was told to continue with the new one, the next life begins, with offsets that start again.
	Life uint32
}

// String returns region/topic/partition.
func (o Origin) String() string { return fmt.Sprintf("%s/%s", o.Region, o.Partition) }

// Append appends the text of an OriginHeader.
func (o Origin) Append(b []byte) []byte {
	return fmt.Appendf(b, "%d %s/%s/%d %x %d", FormatVersion, string(o.Region), o.Topic, o.Index, o.TopicID[:], o.Life)
}

// ParseOrigin parses an OriginHeader.
func ParseOrigin(b []byte) (Origin, error) {
	if version, _, _ := bytes.Cut(b, []byte(" ")); string(version) != strconv.Itoa(FormatVersion) {
		return Origin{}, fmt.Errorf("%w: the record has format version %.20q, but this build reads only version %d. If the mirror runs a newer Watershed version, upgrade this process to it; otherwise check that no other program writes to the topic", ErrFormat, version, FormatVersion)
	}
	var o Origin
	fields := strings.Split(string(b), " ")
	if len(fields) != 4 {
		return Origin{}, fmt.Errorf("%w: the record header %s has the invalid value %.100q. The mirrored partition can't be read past this record; check that no other program writes to the topic", ErrFormat, OriginHeader, b)
	}
	name := strings.Split(fields[1], "/")
	id, idErr := hex.DecodeString(fields[2])
	life, lifeErr := strconv.ParseUint(fields[3], 10, 32)
	if len(name) != 3 || crdt.RegionID(name[0]).Validate() != nil || name[1] == "" || idErr != nil || lifeErr != nil ||
		len(id) != len(o.TopicID) {
		return Origin{}, fmt.Errorf("%w: the record header %s has the invalid value %.100q. The mirrored partition can't be read past this record; check that no other program writes to the topic", ErrFormat, OriginHeader, b)
	}
	index, err := strconv.ParseInt(name[2], 10, 32)
	if err != nil || index < 0 {
		return Origin{}, fmt.Errorf("%w: the record header %s has the invalid value %.100q. The mirrored partition can't be read past this record; check that no other program writes to the topic", ErrFormat, OriginHeader, b)
	}
	o.Region, o.Topic, o.Index, o.Life = crdt.RegionID(name[0]), name[1], int32(index), uint32(life)
	copy(o.TopicID[:], id)
	return o, nil
}

// Progress is the content of a progress mark (see MarkHeader).
type Progress struct {
	From, Next, End, Heard int64
	Offset                 int64
	Last                   crdt.Hash
}

// Append appends the text of a MarkHeader.
func (m Progress) Append(b []byte) []byte {
	for _, n := range [...]int64{m.From, m.Next, m.End, m.Heard, m.Offset} {
		b = append(strconv.AppendInt(b, n, 10), ' ')
	}
	return hex.AppendEncode(b, m.Last[:])
}

// parseProgress parses a MarkHeader.
func parseProgress(b []byte) (Progress, error) {
	var m Progress
	rest, ok := b, true
	for _, n := range [...]*int64{&m.From, &m.Next, &m.End, &m.Heard, &m.Offset} {
		*n, rest, ok = number(rest, ok)
	}
	if !ok || len(rest) != hex.EncodedLen(len(m.Last)) || m.From < 0 || m.Next < m.From || m.Offset < 0 || m.Offset > m.From {
		return Progress{}, fmt.Errorf("%w: the record header %s has the invalid value %.100q. The mirrored partition can't be read past this record; check that no other program writes to the topic", ErrFormat, MarkHeader, b)
	}
	if _, err := hex.Decode(m.Last[:], rest); err != nil {
		return Progress{}, fmt.Errorf("%w: the record header %s has the invalid value %.100q. The mirrored partition can't be read past this record; check that no other program writes to the topic", ErrFormat, MarkHeader, b)
	}
	return m, nil
}

// recordHeader is the content of a RecordHeader.
type recordHeader struct{ from, offset, timestamp int64 }

func (p recordHeader) append(b []byte) []byte {
	b = append(strconv.AppendInt(b, p.from, 10), ' ')
	b = append(strconv.AppendInt(b, p.offset, 10), ' ')
	return strconv.AppendInt(b, p.timestamp, 10)
}

func parseRecordHeader(b []byte) (recordHeader, error) {
	var p recordHeader
	from, rest, ok := number(b, true)
	p.from = from
	p.offset, rest, ok = number(rest, ok)
	timestamp, err := strconv.ParseInt(string(rest), 10, 64)
	p.timestamp = timestamp
	if !ok || err != nil || p.from < 0 || p.offset < p.from || p.offset == math.MaxInt64 {
		return recordHeader{}, fmt.Errorf("%w: the record header %s has the invalid value %.100q. The mirrored partition can't be read past this record; check that no other program writes to the topic", ErrFormat, RecordHeader, b)
	}
	return p, nil
}

// number cuts a number and the space after it off b. It does nothing unless ok is true.
func number(b []byte, ok bool) (n int64, rest []byte, fine bool) {
	i := bytes.IndexByte(b, ' ')
	if !ok || i < 0 {
		return 0, nil, false
	}
	n, err := strconv.ParseInt(string(b[:i]), 10, 64)
	return n, b[i+1:], err == nil
}

// copyRecord is one record of a copy's own log: a record of the origin, or a mark.
type copyRecord struct {
	origin   []byte // the text of its OriginHeader
	mark     bool
	from     int64 // the first offset of the origin that the record covers
	next     int64 // the offset after the last one
	record   log.Record
	Progress // set in marks only
}

// parseCopyRecord parses a record of a copy, and shares its bytes. ok is false if no mirror wrote the record.
func parseCopyRecord(r *log.Record) (e copyRecord, ok bool, err error) {
	n := len(r.Headers)
	if n < 2 || r.Headers[n-2].Key != OriginHeader {
		return copyRecord{}, false, nil
	}
	e.origin = r.Headers[n-2].Value
	switch last := r.Headers[n-1]; last.Key {
	case RecordHeader:
		p, err := parseRecordHeader(last.Value)
		if err != nil {
			return copyRecord{}, false, err
		}
		e.from, e.next, e.record = p.from, p.offset+1, *r
		e.record.Offset, e.record.Timestamp = p.offset, p.timestamp
		e.record.Headers = r.Headers[: n-2 : n-2]
		if n == 2 {
			e.record.Headers = nil
		}
	case MarkHeader:
		m, err := parseProgress(last.Value)
		if err != nil {
			return copyRecord{}, false, err
		}
		e.mark, e.from, e.next, e.Progress = true, m.From, m.Next, m
	default:
		return copyRecord{}, false, fmt.Errorf("%w: the record header %s is followed by the unexpected header %.100q; expected %s or %s. The mirrored partition can't be read past this record; check that no other program writes to the topic", ErrFormat, OriginHeader, last.Key, RecordHeader, MarkHeader)
	}
	return e, true, nil
}
