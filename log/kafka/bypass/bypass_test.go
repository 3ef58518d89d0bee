package bypass

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"math"
	"net"
	"reflect"
	"slices"
	"testing"
	"testing/iotest"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

// payload returns n records with values of a size.
func payload(n, size int) (out []byte) {
	for i := range n {
		r := kmsg.Record{OffsetDelta: int32(i), TimestampDelta64: int64(i*i*i - 5), Value: bytes.Repeat([]byte{byte(i)}, size)}
		if i%2 == 1 {
			r.Key, r.Headers = []byte{}, []kmsg.Header{{Key: "a", Value: []byte("b")}, {Key: string(rune('a' + i%3))}}
		}
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		out = r.AppendTo(out)
	}
	return out
}

func batchOf(first int64, count int32, attributes int16, began int64, records []byte) []byte {
	b := (&kmsg.RecordBatch{FirstOffset: first, Magic: 2, Attributes: attributes, LastOffsetDelta: count - 1, FirstTimestamp: began,
		MaxTimestamp: began + 7, ProducerID: -1, NumRecords: count, Records: records}).AppendTo(nil)
	binary.BigEndian.PutUint32(b[atLength:], uint32(len(b)-atEpoch))
	binary.BigEndian.PutUint32(b[atChecksum:], crc32.Checksum(b[atAttributes:], castagnoli))
	return b
}

func byLibrary(batches []byte) (kgo.FetchPartition, int64) {
	return kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: math.MinInt64, KeepControlRecords: true},
		&kmsg.FetchResponseTopicPartition{RecordBatches: batches}, kgo.DefaultDecompressor(), nil)
}

// FuzzRecords compares the records of a batch with the library's.
func FuzzRecords(f *testing.F) {
	f.Add(payload(3, 5), uint8(3), false, int64(2))
	f.Add(payload(40, 200), uint8(40), true, int64(1e12))
	f.Add(payload(2, 20_000), uint8(3), false, int64(1e16))
	f.Add(payload(3, 5)[:25], uint8(3), false, int64(-1))
	f.Fuzz(func(t *testing.T, records []byte, count uint8, stamped bool, began int64) {
		var attributes int16
		if stamped {
			attributes = logAppendTimeBit
		}
		b := Batch(batchOf(1<<40, int32(count), attributes, began, records))
		var got []log.Record
		var headers []crdt.Header
		var err error
		for r := b.Records(b.Payload()); r.More() && err == nil; {
			got, err = r.Append(got, &headers, 0, len(got)+2)
		}
		if (err == nil) != (len(got) == int(count)) {
			t.Fatalf("%d of %d records, and the error %v", len(got), count, err)
		}
		for i := 1; i < len(got); i++ {
			if got[i].Offset <= got[i-1].Offset {
				return // no broker stores that
			}
		}
		fp, _ := byLibrary(b)
		if len(fp.Records) != len(got) {
			t.Fatalf("%d records, the library has %d", len(got), len(fp.Records))
		}
		for i, r := range fp.Records {
			want := log.Record{Offset: r.Offset, Timestamp: Timestamp(r.Timestamp.UnixMilli()), Key: r.Key, Value: r.Value}
			for _, h := range r.Headers {
				want.Headers = append(want.Headers, crdt.Header{Key: h.Key, Value: h.Value})
			}
			if !reflect.DeepEqual(got[i], want) {
				t.Fatalf("record %d is %+v, the library has %+v", i, got[i], want)
			}
		}
	})
}

// broker is a connection that takes any request, and answers with prepared bytes.
type broker struct {
	net.Conn
	answers io.Reader
}

func (b *broker) Write(p []byte) (int, error) { return len(p), nil }
func (b *broker) Read(p []byte) (int, error)  { return b.answers.Read(p) }

func responseOf(version int16, correlation uint32, batches ...[]byte) []byte {
	r := kmsg.FetchResponse{Version: version, ThrottleMillis: 17, SessionID: 5, Topics: []kmsg.FetchResponseTopic{{
		Partitions: []kmsg.FetchResponseTopicPartition{kmsg.NewFetchResponseTopicPartition()}}}}
	r.Topics[0].Partitions[0].RecordBatches = slices.Concat(batches...)
	out := binary.BigEndian.AppendUint32(make([]byte, 4), correlation)
	if r.IsFlexible() {
		out = append(out, 0)
	}
	out = r.AppendTo(out)
	binary.BigEndian.PutUint32(out, uint32(len(out)-4))
	return out
}

// exchange sends a request with the correlation id 1 on a new connection, and returns what the client reads of the answers.
func exchange(t testing.TB, b *Bypass, address string, request kmsg.Request, answers []byte) []byte {
	c := b.Wrap(&broker{answers: iotest.HalfReader(bytes.NewReader(answers))}, address)
	if _, err := c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, request, 1)); err != nil {
		t.Fatal(err)
	}
	out, _ := io.ReadAll(c)
	return out
}

// fetch returns what the client makes of batches.
func fetch(t *testing.T, b *Bypass, address string, version int16, batches ...[]byte) (kgo.FetchPartition, int64) {
	t.Helper()
	out := exchange(t, b, address, &kmsg.FetchRequest{Version: version}, responseOf(version, 1, batches...))
	r, head := kmsg.FetchResponse{Version: version}, 8
	if r.IsFlexible() {
		head++
	}
	if err := r.ReadFrom(out[head:]); err != nil || int(binary.BigEndian.Uint32(out)) != len(out)-4 || r.ThrottleMillis != 17 || r.SessionID != 5 {
		t.Fatalf("version %d: the response is %+v, %v", version, r, err)
	}
	return byLibrary(r.Topics[0].Partitions[0].RecordBatches)
}

func TestOnlyLargeBatchesOfRecordsGetPlaceholders(t *testing.T) {
	large, small := batchOf(0, 100, 0, 5, payload(100, 200)), batchOf(100, 2, 0, 5, payload(2, 10))
	control, cut := batchOf(102, 1, controlBit, 5, payload(1, 2000)), batchOf(103, 100, 0, 5, payload(100, 200))[:5000]
	for version := int16(7); version <= new(kmsg.FetchRequest).MaxVersion(); version++ {
		b := New()
		fp, next := fetch(t, b, "a", version, large, small, control, cut)
		if fp.Err != nil || len(fp.Records) != 4 || next != 103 {
			t.Fatalf("version %d: %d records up to %d, %v", version, len(fp.Records), next, fp.Err)
		}
		first := fp.Records[0]
		if !b.IsPlaceholder(first) || slices.ContainsFunc(fp.Records[1:], b.IsPlaceholder) || New().IsPlaceholder(first) {
			t.Fatalf("version %d: only the first record must be a placeholder, and only for its own client", version)
		}
		if got, err := b.Find(first); err != nil || !bytes.Equal(got, large) || first.Offset != 99 {
			t.Errorf("version %d: the placeholder at %d stands for another batch: %v", version, first.Offset, err)
		}
	}
}

func TestTheClientSeesADamagedBatch(t *testing.T) {
	damaged := batchOf(0, 100, 0, 5, payload(100, 200))
	damaged[len(damaged)/2] ^= 1
	if fp, _ := fetch(t, New(), "a", 13, damaged); fp.Err == nil || len(fp.Records) > 0 {
		t.Errorf("%d records, and the error %v", len(fp.Records), fp.Err)
	}
}

func TestOtherResponsesPassUnchanged(t *testing.T) {
	large := batchOf(0, 100, 0, 5, payload(100, 200))
	for name, c := range map[string]struct {
		request kmsg.Request
		answers []byte
	}{
		"another request":   {&kmsg.MetadataRequest{Version: 12}, responseOf(12, 1, large)},
		"another response":  {&kmsg.FetchRequest{Version: 12}, slices.Concat(responseOf(12, 2, large), responseOf(12, 3))},
		"a small response":  {&kmsg.FetchRequest{Version: 12}, responseOf(12, 1, batchOf(0, 10, 0, 5, payload(10, 200)))},
		"another version":   {&kmsg.FetchRequest{Version: 7}, responseOf(12, 1, large)},
		"not Kafka's reply": {&kmsg.FetchRequest{Version: 12}, []byte("HTTP/1.1 400 Bad Request\r\n")},
	} {
		if got := exchange(t, New(), "a", c.request, c.answers); !bytes.Equal(got, c.answers) {
			t.Errorf("%s: %d bytes became %d others", name, len(c.answers), len(got))
		}
	}
}

func TestAResponseIsHeldUntilItsBrokerIsAskedAgain(t *testing.T) {
	b, large := New(), batchOf(0, 100, 0, 5, payload(100, 200))
	ofA, _ := fetch(t, b, "a", 13, large)
	ofB, _ := fetch(t, b, "b", 13, large)
	fetch(t, b, "a", 13)
	if _, err := b.Find(ofA.Records[0]); err != nil {
		t.Errorf("before Release: %v", err)
	}
	b.Release()
	if _, err := b.Find(ofA.Records[0]); !errors.Is(err, ErrReleased) {
		t.Errorf("the response before the last fetch: %v", err)
	}
	if got, err := b.Find(ofB.Records[0]); err != nil || !bytes.Equal(got, large) {
		t.Errorf("the last response of another broker: %v", err)
	}
}

func TestBrokersAreToldApartByTheirIDs(t *testing.T) {
	b := New()
	response := responseOf(13, 1, batchOf(0, 100, 0, 5, payload(100, 200)))
	var held [2]int64
	for id := range int32(len(held)) {
		c := b.Wrap(&broker{answers: bytes.NewReader(response)}, "balancer")
		b.OnBrokerConnect(kgo.BrokerMetadata{NodeID: id}, 0, c, nil)
		if _, err := c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, &kmsg.FetchRequest{Version: 13}, 1)); err != nil {
			t.Fatal(err)
		}
		_, _ = io.ReadAll(c)
		b.Release()
		held[id] = b.Held()
	}
	if held[0] == 0 || held[1] != 2*held[0] {
		t.Errorf("%d bytes are held for one broker, and %d for two", held[0], held[1])
	}
}

// FuzzReplace checks that the client reads as far with placeholders as without, whatever a broker sends.
func FuzzReplace(f *testing.F) {
	large := batchOf(0, 6, 0, 5, payload(6, 200))
	f.Add(slices.Concat(large, batchOf(6, 2, 0, 5, payload(2, 10)), large[:100]))
	f.Add(slices.Concat(large, bytes.Repeat([]byte{0xff}, 30)))
	f.Fuzz(func(t *testing.T, batches []byte) {
		want, next := byLibrary(batches)
		if got, after := byLibrary(New().replace(batches, new(response), 1)); after != next || (got.Err == nil) != (want.Err == nil) {
			t.Errorf("up to %d with the error %v, want %d and %v", after, got.Err, next, want.Err)
		}
	})
}
