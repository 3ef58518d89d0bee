package kafka

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka/bypass"
	"github.com/watershed-db/watershed/log/kafka/internal/cache"
)

// What the cache takes for an answer and for its contents, beside their bytes.
const (
	answerBytes = 512
	partBytes   = int64(unsafe.Sizeof(cache.Part{}))
	recordBytes = int64(unsafe.Sizeof(log.Record{}))
	headerBytes = int64(unsafe.Sizeof(crdt.Header{}))
)

// errFull says that a response has taken its memory. The rest of it is fetched again.
var errFull = errors.New("the fetch response has reached its memory limit; the remaining records are fetched again")

// sizer gives the library buffers to decompress into, of the size that the last batch suggests.
type sizer struct{ percent atomic.Int64 }

// GetDecompressBytes implements kgo.PoolDecompressBytes.
func (s *sizer) GetDecompressBytes(compressed []byte, _ kgo.CompressionCodecType) []byte {
	return bypass.Buffer(min(len(compressed)*int(max(s.percent.Load(), 100))/95, maxPooledBytes))
}

// PutDecompressBytes implements kgo.PoolDecompressBytes.
func (s *sizer) PutDecompressBytes(b []byte) { bypass.Recycle(b) }

// spareRecords has the library's records. They are converted at once.
var spareRecords = []kgo.Pool{struct{ kgo.PoolRecords }{new(bufferPool)}}

// unpacker turns a response into the cache's. The library drops aborted transactions, and parses small batches.
type unpacker struct {
	*lane
	claimed    bypass.Claimed
	usesBuffer bool     // a part points into the claimed buffer
	buffers    [][]byte // of decompressed batches
	size, most int64
	full       bool
}

func (l *lane) unpack(r cache.Request, resp *kmsg.FetchResponse, claimed bypass.Claimed) cache.Response {
	u := &unpacker{lane: l, claimed: claimed, most: 2 * r.Bytes}
	var out cache.Response
	find := finder(r.Asks, resp)
	for i := range resp.Topics {
		t := &resp.Topics[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			u.size += answerBytes + int64(len(p.RecordBatches))
			if n := find(t, p.Partition); n >= 0 {
				a := u.answer(r.Asks[n], p, r.Live)
				a.Ask = n
				out.Answers = append(out.Answers, a)
			}
		}
	}
	buffers := u.buffers
	if u.usesBuffer {
		buffers, u.size = append(buffers, claimed.Buffer), u.size+int64(cap(claimed.Buffer))
	} else {
		bypass.Recycle(claimed.Buffer)
	}
	out.Size, out.Free = u.size, func() {
		for _, b := range buffers {
			bypass.Recycle(b)
		}
	}
	return out
}

// finder returns a function that finds the ask for a partition of a response, or -1. New versions name topics by id.
func finder(asks []cache.Ask, resp *kmsg.FetchResponse) func(*kmsg.FetchResponseTopic, int32) int {
	type key struct {
		name  string
		id    log.TopicID
		index int32
	}
	keyOf := func(name string, id log.TopicID, index int32) key {
		if resp.Version > lastNamingVersion {
			return key{id: id, index: index}
		}
		return key{name: name, index: index}
	}
	var all map[key]int
	searches := 0
	return func(t *kmsg.FetchResponseTopic, index int32) int {
		want := keyOf(t.Topic, t.TopicID, index)
		if searches++; searches <= 16 { // most responses have news of a few partitions
			return slices.IndexFunc(asks, func(a cache.Ask) bool { return a.Index == index && keyOf(a.Topic, a.TopicID, a.Index) == want })
		}
		if all == nil {
			all = make(map[key]int, len(asks))
			for i, a := range asks {
				all[keyOf(a.Topic, a.TopicID, a.Index)] = i + 1
			}
		}
		return all[want] - 1
	}
}

// Decompress implements kgo.Decompressor.
func (u *unpacker) Decompress(stored []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	u.full = len(u.buffers) > 0 && u.size >= u.most
	if u.full {
		return nil, errFull
	}
	plain, err := u.decompressor.Decompress(stored, codec)
	if err == nil {
		u.sizer.percent.Store(int64(100*len(plain)/max(len(stored), 1)) + 1)
		u.buffers, u.size = append(u.buffers, plain), u.size+int64(cap(plain))
	}
	return plain, err
}

// answer unpacks one partition. An error after some records waits for the next fetch.
func (u *unpacker) answer(ask cache.Ask, p *kmsg.FetchResponseTopicPartition, live bool) cache.Answer {
	a := cache.Answer{Start: p.LogStartOffset, End: p.LastStableOffset, Next: ask.Offset}
	switch err := kerr.ErrorForCode(p.ErrorCode); {
	case errors.Is(err, kerr.OffsetOutOfRange):
		return cache.Answer{Err: fmt.Errorf("%w: fetch at offset %d: %w", log.ErrDoubtful, ask.Offset, err)}
	case err != nil:
		return cache.Answer{Err: err, Moved: kerr.IsRetriable(err)}
	case len(p.RecordBatches) == 0:
		return a
	}
	u.full = false
	before := u.size
	// Control records are kept: without them, a log that retention has emptied up to a marker would seem to have lost records.
	fp, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: ask.Offset, IsolationLevel: kgo.ReadCommitted(), KeepControlRecords: true,
		Topic: ask.Topic, Partition: ask.Index, Pools: spareRecords}, p, u, nil)
	defer func() {
		for _, r := range fp.Records {
			r.Recycle()
		}
	}()
	// If the limit of a whole request cuts a partition short, kfake leaves out which of its transactions were aborted.
	if live && next < a.End && slices.ContainsFunc(fp.Records, func(r *kgo.Record) bool { return r.Attrs.IsTransactional() }) {
		return a
	}
	first, err := u.parts(&a, fp.Records)
	if err == nil {
		err = fp.Err
	}
	if err == nil {
		a.Next = max(a.Next, next)
	}
	a.Stored, a.Plain = a.Stored+int64(len(p.RecordBatches)), a.Plain+u.size-before+int64(len(p.RecordBatches))
	switch {
	case a.Next > ask.Offset && first > ask.Offset && a.Start > ask.Offset:
		return cache.Answer{Err: fmt.Errorf("%w: the partition now starts at offset %d, but the next offset to read is %d. No action is needed yet: Watershed checks the partition again, and either resumes reading or reports what is wrong with it", log.ErrDoubtful, a.Start, ask.Offset)}
	case a.Next == ask.Offset && err != nil && !u.full:
		return cache.Answer{Err: err, Moved: errors.Is(err, bypass.ErrReleased)}
	}
	return a
}

// parts adds the library's records to an answer, and moves its Next past them. It returns the offset at which they begin.
func (u *unpacker) parts(a *cache.Answer, records []*kgo.Record) (first int64, err error) {
	var small []log.Record // of all parts
	var headers []crdt.Header
	defer func() {
		u.size += int64(cap(small))*recordBytes + int64(cap(headers))*headerBytes + int64(cap(a.Parts))*partBytes
	}()
	first, open := int64(math.MaxInt64), -1 // where in small the last part begins, if it has small batches
	for i, r := range records {
		first = min(first, r.Offset)
		switch {
		case u.bypass.IsPlaceholder(r):
			b, err := u.claimed.Find(r)
			if err != nil {
				return first, err
			}
			first = min(first, b.First())
			plain := b.Payload()
			if b.Compression() == kgo.CodecNone {
				u.usesBuffer, a.Plain = true, a.Plain+int64(len(b))
			} else if plain, err = u.Decompress(plain, b.Compression()); err != nil {
				return first, fmt.Errorf("decompress the batch at offset %d: %w", b.First(), err)
			}
			a.Parts, a.Stored, open = append(a.Parts, cache.Part{Batch: b.Records(plain), Next: r.Offset + 1}), a.Stored+int64(len(b)), -1
		case !r.Attrs.IsControl():
			if small == nil {
				small = make([]log.Record, 0, len(records)-i)
			}
			if open < 0 {
				a.Parts, open = append(a.Parts, cache.Part{}), len(small)
			}
			small = append(small, toRecord(r, &headers))
			a.Parts[len(a.Parts)-1] = cache.Part{Records: small[open:], Next: r.Offset + 1}
		}
		a.Next = r.Offset + 1
	}
	return first, nil
}
