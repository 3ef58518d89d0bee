package topic

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/emit"
)

// watch is one outlet's use of the node's watcher.
type watch struct {
	*watcher
	id     string
	topics []*watchedTopic
	losses []uint64 // of each topic, when the watch began
	notify func()

	// These are fixed when a transaction begins. So a cursor never has an extent from after a loss that its writer has not heard of.
	begun   bool
	extents []log.Extent
	text    string
	loss    error
}

var _ emit.Watched = (*outlet)(nil)

// Watch implements emit.Watched. The next inspection compares the cursor's marks with the topics, so opening needs no request for it.
func (o *outlet) Watch(extent string, notify func()) (loss error) {
	w := o.opener.watcher
	if w.cluster == nil {
		return nil
	}
	x := &watch{watcher: w, id: o.spec.ID(), notify: notify}
	stored := parseExtents(extent)
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range o.sinks {
		t := w.topic(s.Topic, o.topicIDs[s.Topic])
		if _, known := t.accounted[x.id]; !known {
			t.accounted[x.id] = t.losses
		}
		switch before := stored[hashName(s.Topic)]; {
		case t.accounted[x.id] != t.losses:
			loss = t.lastLoss
		case before.ID.Contradicts(t.extent.ID):
			loss = fmt.Errorf("topic %s: %w", s.Topic, log.ErrTopicReplaced)
		default:
			t.extent.ID = cmp.Or(t.extent.ID, before.ID) // an outlet without an epoch has not looked the topic up
			for i, mark := range before.Marks {
				t.raise(i, mark)
			}
		}
		x.topics, x.losses = append(x.topics, t), append(x.losses, t.losses)
	}
	w.add(x)
	o.watch = x
	return loss
}

// Lost implements emit.Watched.
func (o *outlet) Lost() bool {
	if o.watch == nil {
		return false
	}
	o.watch.mu.Lock()
	defer o.watch.mu.Unlock()
	return o.watch.newLoss() != nil
}

// Verify inspects the topics now, and fails unless they have lost nothing since Watch. It is safe for concurrent use.
func (o *outlet) Verify(ctx context.Context) error {
	x := o.watch
	if x == nil {
		return nil
	}
	found := x.inspect(ctx)
	for _, t := range x.topics {
		if _, ok := found[t.name]; !ok {
			return fmt.Errorf("topic %s can't be looked up", t.name)
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.newLoss()
}

// Extent implements emit.Watched.
func (o *outlet) Extent() string {
	if o.watch == nil {
		return ""
	}
	_ = o.watch.begin() // Write and Commit report it
	return o.watch.text
}

// newLoss returns a loss since the watch began, or nil. The caller holds the lock.
func (x *watch) newLoss() error {
	for i, t := range x.topics {
		if t.losses != x.losses[i] {
			return fmt.Errorf("%w: %w", emit.ErrLost, t.lastLoss)
		}
	}
	return nil
}

// begin fixes the extents of a transaction, unless it has begun. x may be nil.
func (x *watch) begin() error {
	if x == nil {
		return nil
	}
	if x.begun {
		return x.loss
	}
	x.mu.Lock()
	x.begun, x.loss, x.extents = true, x.newLoss(), x.extents[:0]
	for _, t := range x.topics {
		x.extents = append(x.extents, t.copyExtent())
	}
	most := x.extentBytes
	x.mu.Unlock()
	x.text = x.formatExtents(most)
	return x.loss
}

// committed notes where a transaction's records lie. One below a known end shows a truncation that they would hide from the next
// inspection. x may be nil.
func (x *watch) committed(by log.Transactor) {
	if x == nil {
		return
	}
	spans := by.(log.OffsetReporter).Committed()
	x.begun = false
	x.mu.Lock()
	defer x.mu.Unlock()
	for i, t := range x.topics {
		t.accounted[x.id] = x.losses[i]
		for p, span := range spans {
			switch marks := x.extents[i].Marks; {
			case p.Topic != t.name || t.losses != x.losses[i]:
			case int(p.Index) < len(marks) && span.Start < marks[p.Index].End:
				why := fmt.Errorf("%w: partition %d of topic %s stored a new record at offset %d, although the partition had already reached offset %d, so Kafka has lost rows that the sink had written. "+
					"Missing rows are written again automatically, if they are within the job's `retention`", log.ErrTruncated, p.Index, p.Topic, span.Start, marks[p.Index].End)
				x.lose(t, why, log.Extent{})
			default:
				t.raise(int(p.Index), log.Mark{End: span.End})
			}
		}
	}
}

// maxExtentBytes keeps a cursor below Kafka's default limit of 4,096 bytes after base64. It has room for the marks of about 400 partitions.
const maxExtentBytes = 2700

// A topic takes at most topicBytes without its marks, and each of them markBytes.
const topicBytes, markBytes = 5 + 16 + 3, 25

// shorten gives the node's next extents half the length of this transaction's, and reports whether that has any. x may be nil.
func (x *watch) shorten() bool {
	if x == nil || x.text == "" {
		return false
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.extentBytes = min(x.extentBytes, base64.RawURLEncoding.DecodedLen(len(x.text))/2)
	return true
}

func hashName(topic string) uint64 { return uint64(crc32.ChecksumIEEE([]byte(topic))) }

// formatExtents returns the text for a cursor. Each topic has the hash of its name, its id, and as many marks as fit in so many bytes.
func (x *watch) formatExtents(most int) string {
	var b []byte
	topics := x.topics[:min(len(x.topics), most/topicBytes)]
	for i, t := range topics {
		room := most - len(b) - (len(topics)-i)*topicBytes
		var marks []byte
		count := 0
		for _, m := range x.extents[i].Marks {
			if len(marks)+markBytes > room {
				break
			}
			marks = wire.AppendNumbers(marks, uint64(m.End), uint64(m.End-m.EpochEnd), uint64(m.Epoch))
			count++
		}
		b = append(binary.AppendUvarint(b, hashName(t.name)), x.extents[i].ID[:]...)
		b = append(binary.AppendUvarint(b, uint64(count)), marks...)
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

// parseExtents reads what formatExtents writes, by the hashes of the names. A text that it can't read says nothing about the topics.
func parseExtents(text string) map[uint64]log.Extent {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return nil
	}
	extents := map[uint64]log.Extent{}
	for r := (wire.Reader{B: b, Base: emit.ErrLost}); len(r.B) > 0; {
		name := r.Uvarint()
		extent := log.Extent{ID: r.Take16()}
		for range r.UvarintTo(maxExtentBytes) {
			end := r.Uvarint()
			extent.Marks = append(extent.Marks, log.Mark{End: int64(end), EpochEnd: int64(end - r.UvarintTo(end)), Epoch: int32(r.Uvarint())})
		}
		if r.Failed() {
			return nil
		}
		extents[name] = extent
	}
	return extents
}
