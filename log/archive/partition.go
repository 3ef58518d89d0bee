package archive

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/log"
)

const (
	// fetchBytes is what one fetch asks for.
	fetchBytes = 2 << 20
	// maxWeight bounds one record. It leaves room for what a page adds.
	maxWeight = maxPlainBytes - 1<<20
)

// partition is what a Writer knows of a partition.
type partition struct {
	log.Partition
	last summary // of the last file that was seen; only a hint for where to look

	// Guarded by the Writer's lock.
	caughtUp, due  time.Time // when the cluster last had no more than the archive has now, and when the next turn is
	next, end      int64     // of the archive and of the cluster
	archived, lost int64
	err            error
}

// turn continues a partition's chain, and reports whether it has reached the end of span.
func (w *Writer) turn(ctx context.Context, from log.Cluster, p *partition, id log.TopicID, span log.Span) (done bool, err error) {
	c := w.archive.chain(p.Partition, id)
	if p.last.Log == c.prefix && p.last.Next == span.End { // nothing is new, so the store is not asked
		return true, nil
	}
	p.last, err = c.end(ctx, p.last)
	if err != nil {
		return false, err
	}
	if p.last.Next > span.End { // another writer is ahead, or the log was cut
		_, err := from.Check(ctx, p.last.position(p.Partition, id))
		return err == nil, err
	}
	for n := 0; ; n++ {
		w.mu.Lock()
		p.next, p.end = p.last.Next, span.End
		w.mu.Unlock()
		if done := p.last.Next >= span.End; done || n == filesPerTurn {
			return done, nil
		}
		if err := w.extend(ctx, from, c, p, id, span); err != nil {
			return false, err
		}
	}
}

// end returns the summary of the last file. If the file of hint is still there, it returns that one: any later one shows when
// its name is found taken. An empty chain ends at offset 0, so that all writers begin with the same name.
func (c chain) end(ctx context.Context, hint summary) (summary, error) {
	if hint.Log == c.prefix && hint.Next > 0 {
		if s, err := c.summary(ctx, hint.From); !errors.Is(err, errMissing) {
			return s, err
		}
	}
	list, err := c.store.index(ctx, c.prefix)
	if err != nil {
		return summary{}, err
	}
	from, err := list.floor(ctx, maxOffset)
	switch {
	case err != nil:
		return summary{}, err
	case from < 0:
		return summary{Log: c.prefix, Latest: log.NoTimestamp}, nil
	}
	return c.summary(ctx, from)
}

// position returns where a reader is that has read up to the end of a file.
func (s summary) position(p log.Partition, id log.TopicID) log.Position {
	if s.Last == (link{}) {
		return log.Position{Partition: p, TopicID: id, Offset: s.Next}
	}
	return log.Position{Partition: p, TopicID: id, Offset: s.Last.After, Last: crdt.Hash(s.Last.Hash), Read: s.Next}
}

// extend adds one file to a chain, or finds that another writer has.
func (w *Writer) extend(ctx context.Context, from log.Cluster, c chain, p *partition, id log.TopicID, span log.Span) error {
	ctx, cancel := context.WithTimeout(ctx, fileWithin)
	defer cancel()
	d := draft{from: from, partition: p.Partition, id: id,
		summary: summary{Log: c.prefix, From: p.last.Next, Next: p.last.Next, Before: p.last.Last, Last: p.last.Last, Latest: p.last.Latest}}
	if !w.config.Microseconds {
		d.Version = p.last.Version
	}
	var err error
	if d.From < span.Start {
		err = d.lose(ctx, span)
	} else {
		err = d.gather(ctx, span, w.fileBytes)
	}
	if err != nil {
		return err
	}
	content, err := encode(d.summary, d.records)
	if err != nil {
		return err
	}
	err = c.store.create(ctx, c.key(d.From), content)
	if errors.Is(err, objects.ErrExists) {
		p.last, err = c.summary(ctx, d.From)
		return err
	}
	if err != nil && !errors.Is(err, objects.ErrExists) {
		return fmt.Errorf("write %s: %w", c.path(d.From), err)
	}
	p.last = d.summary
	w.mu.Lock()
	defer w.mu.Unlock()
	p.archived += int64(len(d.records))
	if d.Lost && d.From > 0 {
		p.lost += d.Next - d.From
		w.config.Logger.Error("Kafka deleted offsets before they were archived; the archive has a hole", "partition", p.Partition, "from", d.From, "to", d.Next-1)
	}
	return nil
}

// draft is a file in the making.
type draft struct {
	summary
	records []log.Record

	from      log.Cluster
	partition log.Partition
	id        log.TopicID
}

// gather reads records up to a weight, or to the end of span.
func (d *draft) gather(ctx context.Context, span log.Span, limit int) error {
	// Reading starts right after the last archived record, not at the file's end. If the log was truncated, that gap may hold records now.
	at, total := max(d.position(d.partition, d.id).Offset, span.Start), 0
	for at < span.End {
		records, next, err := d.from.Fetch(ctx, d.partition, at, fetchBytes)
		if err != nil {
			return err
		}
		// Only a check after the fetch shows that its records continue the earlier ones.
		if _, err := d.from.Check(ctx, d.position(d.partition, d.id)); err != nil {
			return err
		}
		if next <= at {
			return fmt.Errorf("%w: the partition now ends at offset %d, but ended at offset %d before; the mirror retries archiving automatically", log.ErrDoubtful, at, span.End)
		}
		if len(records) > 0 && records[0].Offset < d.Next {
			return fmt.Errorf("%w: the Kafka partition now has a record at offset %d, where it had none when it was archived. Archiving of the partition can't continue: see \"The archive is behind\" in the runbook", log.ErrRewritten, records[0].Offset)
		}
		n := 0
		for ; n < len(records); n++ {
			size := weight(&records[n])
			if total > 0 && total+size > limit {
				break
			}
			if size > maxWeight {
				return fmt.Errorf("the record at offset %d is too large to archive: it has about %d bytes, and an archive file holds at most %d. Archiving of this partition stops at the record, and other partitions continue. To keep the unarchived records, raise the topic's retention in Kafka", records[n].Offset, size, maxWeight)
			}
			total, d.Latest = total+size, max(d.Latest, records[n].Timestamp)
		}
		if n > 0 {
			d.records, d.Last = append(d.records, records[:n]...), linkTo(&records[n-1])
		}
		if n < len(records) {
			d.Next = records[n].Offset
			return nil
		}
		at, d.Next = next, max(d.Next, next)
	}
	return nil
}

// lose makes the draft say that the offsets below the beginning of span are lost.
func (d *draft) lose(ctx context.Context, span log.Span) error {
	d.Lost, d.Next, d.Last = true, span.Start, link{}
	if d.From > 0 { // so that a search for a time within the hole ends before it
		latest, err := firstTimestamp(ctx, d.from, d.partition, span)
		if err != nil {
			return err
		}
		d.Latest = max(d.Latest, latest)
	}
	_, err := d.from.Check(ctx, d.position(d.partition, d.id)) // span may be that of a topic that was made again
	return err
}

// firstTimestamp returns that of the first record in a span, or the current time if it has none.
func firstTimestamp(ctx context.Context, from log.Cluster, p log.Partition, span log.Span) (int64, error) {
	for at := span.Start; at < span.End; {
		records, next, err := from.Fetch(ctx, p, at, 1)
		if err != nil {
			return 0, err
		}
		if len(records) > 0 {
			return records[0].Timestamp, nil
		}
		at = max(next, at+1)
	}
	return time.Now().UnixMilli(), nil
}
