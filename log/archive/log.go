package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/watershed-db/watershed/log"
)

// searchers bounds the chains that one call searches at the same time. They read only names and footers.
const searchers = 64

// Log is a cluster whose partitions begin where their archives do. Ends are the cluster's alone, so the archive never proves that a
// source is idle. While the cluster holds a position, reading from it does not need the archive.
type Log struct {
	log.Cluster
	archive *Archive
}

var (
	_ log.Cluster = (*Log)(nil)
	_ log.Seeker  = (*Log)(nil)
)

// NewLog returns a region's cluster, extended by its archive.
func NewLog(cluster log.Cluster, a *Archive) *Log { return &Log{cluster, a} }

// Live returns the cluster without the archive.
func (l *Log) Live() log.Cluster { return l.Cluster }

// Open implements log.Cluster.
func (l *Log) Open(logger hclog.Logger) (log.Consumer, error) {
	cluster, err := l.Cluster.Open(logger)
	if err != nil {
		return nil, err
	}
	c := &consumer{log: l, cluster: cluster, slots: semaphore.NewWeighted(filesAhead), streams: map[log.Partition]*stream{}}
	c.ctx, c.close = context.WithCancel(context.Background())
	return c, nil
}

// Check implements log.Cluster. In the archive it checks up to the next record: a hole after that shows when a reader gets there.
func (l *Log) Check(ctx context.Context, pos log.Position) (id log.TopicID, err error) {
	at, err := l.route(ctx, pos, func() (err error) {
		id, err = l.Cluster.Check(ctx, pos)
		return err
	})
	if at != nil {
		id = at.at.TopicID
	}
	return id, err
}

// route finds who continues from a position: the cluster, if try succeeds there, or else the archive, whose cursor it returns.
func (l *Log) route(ctx context.Context, pos log.Position, try func() error) (*cursor, error) {
	// A cluster takes its time to prove that records are gone, and no proof is needed if the archive has them.
	if _, _, err := l.Cluster.Fetch(ctx, pos.Partition, max(pos.Offset, pos.Read), 1); errors.Is(err, log.ErrRecordsGone) {
		if at, _ := l.cursor(ctx, pos); at != nil {
			return at, nil
		}
	}
	refused := try()
	if !errors.Is(refused, log.ErrRecordsGone) {
		return nil, refused
	}
	at, err := l.cursor(ctx, pos)
	if at == nil && err == nil {
		err = refused
	}
	return at, err
}

// cursor returns a cursor at a position. It returns nil if the cluster does not begin above it, or if the topic is another one.
func (l *Log) cursor(ctx context.Context, pos log.Position) (*cursor, error) {
	id, spans, err := l.describe(ctx, pos.Topic)
	span := spans[pos.Partition]
	if err != nil || id == (log.TopicID{}) || pos.TopicID != (log.TopicID{}) && pos.TopicID != id || span.Start <= needs(pos) {
		return nil, err
	}
	at, err := l.archive.chain(pos.Partition, id).seek(ctx, pos, span)
	if err != nil {
		return nil, fmt.Errorf("%s at %d: %w", pos.Partition, pos.Offset, err)
	}
	at.at.TopicID = id
	return at, nil
}

// describe returns a topic's id, and its bounds in the cluster.
func (l *Log) describe(ctx context.Context, topic string) (log.TopicID, map[log.Partition]log.Span, error) {
	spans, err := l.Cluster.Spans(ctx, topic)
	if err != nil {
		return log.TopicID{}, nil, err
	}
	found, err := l.Describe(ctx, topic)
	if t := found[topic]; err == nil && t.Partitions == 0 { // without its id, the topic would seem to have no archive
		err = errors.Join(fmt.Errorf("describe %s: %w", topic, log.ErrUnknownTopic), t.Refused)
	}
	return found[topic].ID, spans, err
}

// Fetch implements log.Cluster.
func (l *Log) Fetch(ctx context.Context, p log.Partition, offset int64, maxBytes int32) (records []log.Record, next int64, err error) {
	records, next, err = l.Cluster.Fetch(ctx, p, offset, maxBytes)
	if !errors.Is(err, log.ErrRecordsGone) {
		return records, next, err
	}
	at, failed := l.cursor(ctx, log.Position{Partition: p, Offset: offset})
	if at == nil {
		return nil, 0, errors.Join(err, failed)
	}
	f := l.archive.newFile()
	defer f.free()
	all, err := at.next(ctx, f, maxRows)
	if err != nil {
		return nil, 0, err
	}
	for i, total := 0, 0; i < len(all); i++ {
		if total += weight(&all[i]); i > 0 && total > int(maxBytes) {
			return records, all[i].Offset, nil
		}
		records = append(records, all[i].Clone())
	}
	return records, f.Next, nil
}

// Spans implements log.Cluster. It fails if it can't tell where an archive begins: a job would begin too late, for good.
func (l *Log) Spans(ctx context.Context, topics ...string) (map[log.Partition]log.Span, error) {
	out := map[log.Partition]log.Span{}
	for _, topic := range topics {
		spans, starts, err := l.search(ctx, topic, func(c chain, list index, _ log.Partition, span log.Span) (int64, error) {
			return c.start(ctx, list, span.Start)
		})
		if err != nil {
			return nil, err
		}
		for p, start := range starts {
			spans[p] = log.Span{Start: start, End: spans[p].End}
		}
		maps.Copy(out, spans)
	}
	return out, nil
}

// Seek implements log.Seeker. In the archive it returns the beginning of a file, or of a hole that may have held such a record.
func (l *Log) Seek(ctx context.Context, topic string, t int64) (map[log.Partition]int64, error) {
	seeker, ok := l.Cluster.(log.Seeker)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	found, err := seeker.Seek(ctx, topic, t)
	if err != nil {
		return nil, err
	}
	_, earlier, err := l.search(ctx, topic, func(c chain, list index, p log.Partition, span log.Span) (int64, error) {
		offset, stamped, err := c.seekTime(ctx, list, t, span.Start)
		// What the archive lacks at its end is taken to be older than the cluster's first record.
		if !stamped && (offset >= span.Start || found[p] > span.Start) {
			return found[p], err
		}
		return offset, err
	})
	maps.Copy(found, earlier)
	return found, err
}

// Archives reports whether a topic is known to have files.
func (l *Log) Archives(ctx context.Context, topic string) bool {
	found, _ := l.Describe(ctx, topic)
	for i := range found[topic].Partitions {
		list, err := l.archive.store.index(ctx, l.archive.chain(log.Partition{Topic: topic, Index: i}, found[topic].ID).prefix)
		if err != nil {
			return false
		}
		if first, err := list.ceiling(ctx, 0); err != nil || first < maxOffset {
			return err == nil
		}
	}
	return false
}

// search returns a topic's bounds in the cluster, and what find returns for each partition that has lost its beginning there.
func (l *Log) search(ctx context.Context, topic string, find func(chain, index, log.Partition, log.Span) (int64, error)) (
	spans map[log.Partition]log.Span, found map[log.Partition]int64, err error,
) {
	id, spans, err := l.describe(ctx, topic)
	if err != nil || id == (log.TopicID{}) {
		return spans, nil, err
	}
	var mu sync.Mutex
	var g errgroup.Group
	g.SetLimit(searchers)
	found = map[log.Partition]int64{}
	for p, span := range spans {
		if span.Start == 0 {
			continue
		}
		g.Go(func() error {
			c := l.archive.chain(p, id)
			list, err := c.store.index(ctx, c.prefix)
			if err != nil {
				return err
			}
			offset, err := find(c, list, p, span)
			mu.Lock()
			defer mu.Unlock()
			found[p] = offset
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, nil, fmt.Errorf("search the archive of %s: %w", topic, err)
	}
	return spans, found, nil
}
