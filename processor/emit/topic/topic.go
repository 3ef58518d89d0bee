// Package topic is the outlet to Kafka: it writes rows to all topics of a job in one transaction with the cursor.
package topic

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/borrowed"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/schemaregistry"
)

// Opener opens outlets to topics of the region's cluster. No other region writes there, so it keeps no epoch beside the cursor.
type Opener struct {
	// Registry is the schema registry of the region's topics, or nil. Set it before the first Open.
	Registry *schemaregistry.Catalog
	// Rejects counts the rows that their topics can't hold. A node replaces it with its own before the first Open.
	Rejects *emit.Rejects

	cluster log.Cluster
	logger  hclog.Logger
	logged  clock.LogLimiter
	strays  sync.Map // *strays by topic
	watcher *watcher
}

// NewOpener returns the opener of a node.
func NewOpener(cluster log.Cluster, logger hclog.Logger) *Opener {
	inspector, _ := cluster.(log.Inspector)
	w := &watcher{cluster: inspector, topics: map[string]*watchedTopic{}, watches: map[*watch]bool{}, extentBytes: maxExtentBytes}
	return &Opener{Rejects: emit.NewRejects(logger), cluster: cluster, logger: logger, watcher: w}
}

// warnLimited logs a warning about a topic, unless it has just done so.
func (k *Opener) warnLimited(topic, message string, args ...any) {
	if k.logged.Due(topic + message) {
		k.logger.Warn(message, append(args, "topic", topic)...)
	}
}

// outlet writes under the spec's ID, which is its transactional id and the consumer group of its cursor.
type outlet struct {
	opener   *Opener
	spec     emit.Spec
	sinks    []sinks.KafkaSink
	ranked   []sinks.KafkaSink // those that get rows with their ranks
	places   []int             // of each of those among sinks
	flat     []*flatRows       // the others, once the outlet may write
	rejected rejections
	formats  formats
	t        log.Transactor
	topicIDs map[string]log.TopicID // when it was opened
	watch    *watch                 // nil before Watch
	// keyMembers is how many members of a row's key make its record's key, if not all. A select's last one, row, counts only if it is alone.
	keyMembers int
}

// Open implements emit.Opener.
func (k *Opener) Open(ctx context.Context, spec emit.Spec) (emit.Outlet, error) {
	o := &outlet{opener: k, spec: spec, topicIDs: map[string]log.TopicID{}}
	if spec.Selects() {
		o.keyMembers = len(spec.Stage.Key) - 1
	}
	for place, s := range spec.Sinks {
		sink, ok := s.(sinks.KafkaSink)
		if !ok {
			return nil, fmt.Errorf("internal error: the Kafka sink writer was given a %s sink", s.Kind())
		}
		o.sinks = append(o.sinks, sink)
		if sink.Flat == nil {
			o.ranked, o.places = append(o.ranked, sink), append(o.places, place)
		}
	}
	var err error
	o.t, err = k.cluster.Transact(ctx, spec.ID(), k.logger)
	if err != nil {
		return nil, err
	}
	if spec.Epoch > 0 {
		err = o.check(ctx)
	}
	if err == nil {
		err = log.EndHanging(ctx, o.t, o.topics()...)
	}
	if err != nil {
		o.Close()
		return nil, err
	}
	return o, nil
}

// topics returns all that the outlet may write to.
func (o *outlet) topics() []string {
	return append(lists.Map(o.sinks, func(s sinks.KafkaSink) string { return s.Topic }), rejectedTopic)
}

// check refuses a topic that does not exist or lacks the shard's partition, and registers the rows' schemas. Any other problem is left to
// the first write, whose error says more.
func (o *outlet) check(ctx context.Context) error {
	for place, s := range o.sinks {
		found, err := o.opener.cluster.Describe(ctx, s.Topic)
		o.topicIDs[s.Topic] = found[s.Topic].ID
		switch t := found[s.Topic]; {
		case err == nil && t.Refused == nil && t.Partitions == 0:
			return fmt.Errorf("%w: topic %s does not exist (UNKNOWN_TOPIC_OR_PARTITION): create it", emit.ErrShape, s.Topic)
		case s.ByShard() && t.Partitions > 0 && uint32(t.Partitions) <= o.spec.Shard:
			return fmt.Errorf("%w: topic %s has no partition %d, which shard %[3]d writes to because the sink has `partition_by: shard`: give it a partition for each shard",
				emit.ErrShape, s.Topic, o.spec.Shard)
		case s.Flat != nil:
			f, err := o.opener.registerFlat(ctx, o.spec, s)
			if err != nil {
				return err
			}
			f.place = place
			o.flat = append(o.flat, f)
		}
	}
	return o.register(ctx)
}

// Cursors implements emit.Outlet.
func (o *outlet) Cursors(ctx context.Context) ([]string, error) {
	found, err := o.t.Cursors(ctx)
	texts := lists.Map(found, func(c log.Cursor) string { return c.Text })
	slices.Sort(texts)
	return texts, err
}

var spareMessages = sync.Pool{New: func() any { return new(messageBuffer) }}

// Write implements emit.Outlet.
func (o *outlet) Write(ctx context.Context, rows []rows.Row) error {
	if err := o.watch.begin(); err != nil {
		return err
	}
	if len(rows) == 1 && emit.IsSweep(&rows[0]) {
		return o.writeSweep(ctx, rows[0])
	}
	buffer := spareMessages.Get().(*messageBuffer)
	defer spareMessages.Put(buffer)
	buffer.messages = o.messages(ctx, buffer, rows)
	defer func() { clear(buffer.messages) }()
	buffer.flat, buffer.headers = borrowed.Release(buffer.flat), buffer.headers[:0]
	for _, f := range o.flat {
		buffer.messages = o.appendFlat(ctx, buffer, f, rows)
	}
	if err := o.prepareAside(ctx, buffer.messages); err != nil {
		return err
	}
	return o.t.Write(ctx, buffer.messages)
}

var _ emit.CursorPrefetcher = (*outlet)(nil)

// PrefetchCursor implements emit.CursorPrefetcher.
func (o *outlet) PrefetchCursor(ctx context.Context, cursor string) {
	o.t.PrefetchCursor(ctx, log.Cursor{Topic: o.sinks[0].Topic, Text: cursor})
}

// Commit implements emit.Outlet.
func (o *outlet) Commit(ctx context.Context, cursor string) error {
	if err := o.watch.begin(); err != nil {
		return err
	}
	if err := o.t.Commit(ctx, log.Cursor{Topic: o.sinks[0].Topic, Text: cursor}); err != nil {
		if errors.Is(err, log.ErrCursorTooLarge) && o.watch.shorten() {
			return fmt.Errorf("%w; the next try records the offsets of fewer partitions", err)
		}
		return err
	}
	o.watch.committed(o.t)
	o.opener.Rejects.Add(o.spec, o.rejected.rows, "topic "+rejectedTopic, o.rejected.reason)
	o.rejected.rows = 0
	for _, f := range o.flat {
		f.strays.forget(f.moved)
		f.moved = nil
	}
	return nil
}

// Close implements emit.Outlet.
func (o *outlet) Close() {
	o.opener.watcher.remove(o.watch)
	o.t.Close()
}
