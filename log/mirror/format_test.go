package mirror

import (
	"bytes"
	"errors"
	"math"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

var origin = Origin{Region: "us-east", Partition: log.Partition{Topic: "ride_requests.v2", Index: 3},
	TopicID: log.TopicID{1, 2, 255}, Life: 4}

// copied returns a record of a copy as a mirror writes it.
func copied(o Origin, from int64, r log.Record) log.Record {
	p := recordHeader{from, r.Offset, r.Timestamp}
	r.Headers = append(r.Headers[:len(r.Headers):len(r.Headers)], crdt.Header{Key: OriginHeader, Value: o.Append(nil)},
		crdt.Header{Key: RecordHeader, Value: p.append(nil)})
	r.Offset, r.Timestamp = r.Offset+1000, 1
	return r
}

func marked(o Origin, m Progress) log.Record {
	return log.Record{Headers: []crdt.Header{{Key: OriginHeader, Value: o.Append(nil)}, {Key: MarkHeader, Value: m.Append(nil)}}}
}

// What a mirror writes is read back unchanged, whatever headers the record has.
func TestMirroredEntriesAreReadBackUnchanged(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := log.Record{Offset: rapid.Int64Range(0, math.MaxInt64-1001).Draw(t, "offset"),
			Timestamp: rapid.OneOf(rapid.Int64(), rapid.Just(log.NoTimestamp)).Draw(t, "timestamp"), Value: []byte("v")}
		for range rapid.IntRange(0, 3).Draw(t, "headers") {
			key := rapid.SampledFrom([]string{"a", OriginHeader, RecordHeader, MarkHeader}).Draw(t, "key")
			r.Headers = append(r.Headers, crdt.Header{Key: key, Value: rapid.SliceOfN(rapid.Byte(), 0, 9).Draw(t, "value")})
		}
		from := rapid.Int64Range(0, r.Offset).Draw(t, "from")
		in := copied(origin, from, r)
		e, ok, err := parseCopyRecord(&in)
		if err != nil || !ok || e.mark || e.from != from || e.next != r.Offset+1 {
			t.Fatalf("%+v %v %v", e, ok, err)
		}
		if e.record.Hash(new(crdt.Hasher)) != r.Hash(new(crdt.Hasher)) || len(e.record.Headers) != len(r.Headers) ||
			e.record.Timestamp != r.Timestamp {
			t.Errorf("%+v comes back as %+v", r, e.record)
		}
		if o, err := ParseOrigin(e.origin); err != nil || o != origin {
			t.Errorf("%+v comes back as %+v, %v", origin, o, err)
		}
		m := Progress{From: from, Next: r.Offset, End: r.Offset + 1, Heard: 5, Offset: from, Last: crdt.Hash{7}}
		in = marked(origin, m)
		if e, ok, err = parseCopyRecord(&in); err != nil || !ok || !e.mark || e.Progress != m || e.from != from || e.next != r.Offset {
			t.Errorf("%+v comes back as %+v, %v, %v", m, e, ok, err)
		}
	})
}

func TestMalformedOriginsPlacesAndMarksAreRefused(t *testing.T) {
	for _, text := range []string{"", "1", "1 a/b/3", "1 a/b/3 00 0", "1 A/b/3 " + zeroID + " 0", "1 a//3 " + zeroID + " 0",
		"1 a/b/-3 " + zeroID + " 0", "1 a/b/3 " + zeroID + " -1", "1 a/b/3 " + zeroID + " 0 ", "1 a/b/c/3 " + zeroID + " 0",
		"2 a/b/3 " + zeroID + " 0", "01 a/b/3 " + zeroID + " 0"} {
		if _, err := ParseOrigin([]byte(text)); !errors.Is(err, ErrFormat) {
			t.Errorf("origin %q: %v", text, err)
		}
	}
	if _, err := ParseOrigin([]byte("1 a/b/3 " + zeroID + " 0")); err != nil {
		t.Error(err)
	}
	for _, text := range []string{"", "1", "1 2", "2 1 0", "-1 1 0", "1 2 x", "1 9223372036854775807 0", "1 2 3 4"} {
		if _, err := parseRecordHeader([]byte(text)); !errors.Is(err, ErrFormat) {
			t.Errorf("place %q: %v", text, err)
		}
	}
	for _, text := range []string{"", "1 2 3 4 1", "2 1 3 4 1 " + zeroID, "1 2 3 4 2 " + zeroID, "1 2 3 4 -1 " + zeroID,
		"1 2 3 4 1 " + zeroID + "0", "1 2 3 4 1 x" + zeroID[1:]} {
		if _, err := parseProgress([]byte(text)); !errors.Is(err, ErrFormat) {
			t.Errorf("mark %q: %v", text, err)
		}
	}
}

const zeroID = "00000000000000000000000000000000"

// FuzzEntry: arbitrary headers are parsed without a panic, and what is accepted is written back the same.
func FuzzEntry(f *testing.F) {
	f.Add(origin.Append(nil), recordHeader{1, 2, 3}.append(nil), false)
	f.Add(origin.Append(nil), Progress{From: 1, Next: 2, End: 3, Heard: 4, Offset: 1}.Append(nil), true)
	f.Fuzz(func(t *testing.T, first, second []byte, mark bool) {
		r := log.Record{Headers: []crdt.Header{{Key: OriginHeader, Value: first}, {Key: RecordHeader, Value: second}}}
		if mark {
			r.Headers[1].Key = MarkHeader
		}
		if o, err := ParseOrigin(first); err == nil {
			if again, err := ParseOrigin(o.Append(nil)); err != nil || again != o {
				t.Errorf("%q is %+v, and that %+v, %v", first, o, again, err)
			}
		}
		e, ok, err := parseCopyRecord(&r)
		if err != nil {
			return
		}
		if !ok || e.next < e.from || e.from < 0 {
			t.Fatalf("%q %q is %+v", first, second, e)
		}
		if mark {
			if m, err := parseProgress(e.Append(nil)); err != nil || m != e.Progress {
				t.Errorf("%q is %+v", second, e.Progress)
			}
		} else if p, err := parseRecordHeader(recordHeader{e.from, e.record.Offset, e.record.Timestamp}.append(nil)); err != nil || p.offset != e.next-1 {
			t.Errorf("%q is %+v", second, p)
		}
	})
}

func TestACopyIsNamedAfterItsOriginsRegionAndTopic(t *testing.T) {
	if got := Topic("us-east", "rides"); got != "us-east.rides" {
		t.Error(got)
	}
	if !bytes.HasPrefix(origin.Append(nil), []byte("1 us-east/ride_requests.v2/3 0102ff")) {
		t.Errorf("%s", origin.Append(nil))
	}
}
