package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
)

const (
	// refresh bounds the pause between two rounds, in which topics are listed and failed partitions are retried.
	refresh = 10 * time.Second
	// writers bounds the partitions that are archived at the same time, and with that a Writer's memory.
	writers = 4
	// filesPerTurn bounds the files of a partition in one round, so that a long log does not keep the others waiting.
	filesPerTurn = 8
	// askWithin bounds a question about topics, and fileWithin the making of one file.
	askWithin, fileWithin = 30 * time.Second, 3 * time.Minute
)

// Config says what a Writer archives.
type Config struct {
	// Topics returns the names of the topics. It is called for each round. Together with an error, the names may be incomplete: the
	// writer continues with the topics that it knows, too.
	Topics func(context.Context) ([]string, error)
	// Interval is how long a partition's new records wait in the cluster before they are archived.
	Interval time.Duration
	// Microseconds writes the newest version also after older files. Otherwise a partition keeps its version, and so all its readers.
	Microseconds bool
	Logger       hclog.Logger
}

// Writer archives topics. It keeps nothing that the files don't say, so it can be killed at any moment, and several can run at once.
type Writer struct {
	archive   *Archive
	config    Config
	fileBytes int // the weight of a file's records, unless it has only one

	mu         sync.Mutex // guards the map, and the status of each
	partitions map[log.Partition]*partition
	unanswered error // why the last round could not learn of all topics
}

var errUnconnected = errors.New("the Kafka cluster whose topics are archived has not responded since the mirror was started; `watershed mirror` keeps retrying")

// NewWriter returns a Writer that does not write yet, and says so in its metrics and on its health page.
func NewWriter(a *Archive, c Config) *Writer {
	c.Logger = c.Logger.With("archive", a.place)
	return &Writer{archive: a, config: c, fileBytes: 16 << 20, partitions: map[log.Partition]*partition{}, unanswered: errUnconnected}
}

// Run archives from a cluster until ctx ends. What fails is retried, and holds up no other partition.
func (w *Writer) Run(ctx context.Context, from log.Cluster) {
	for ctx.Err() == nil {
		if more := w.round(ctx, from); !more {
			clock.Sleep(ctx, min(w.config.Interval, refresh))
		}
	}
}

// round gives a turn to each partition that is due, and reports whether one has more.
func (w *Writer) round(ctx context.Context, from log.Cluster) (more bool) {
	var g errgroup.Group
	g.SetLimit(writers)
	for _, t := range w.topics(ctx, from) {
		began, due := time.Now(), w.due(t)
		if len(due) == 0 {
			continue
		}
		spans, err := spansOf(ctx, from, t)
		for _, p := range due {
			g.Go(func() error {
				span, ok := spans[p.Partition]
				done, err := false, err
				if err == nil && !ok {
					err = log.ErrUnknownTopic
				}
				if err == nil {
					done, err = w.turn(ctx, from, p, t.ID, span)
				}
				w.mu.Lock()
				defer w.mu.Unlock()
				w.report(ctx, &p.err, err, "a partition can't be archived; retrying", "partition", p.Partition)
				if done {
					p.caughtUp, p.due = began, began.Add(w.config.Interval)
				}
				more = more || err == nil && !done
				return nil
			})
		}
	}
	_ = g.Wait() // the goroutines return nil
	return more
}

// spansOf returns the bounds of a topic's partitions, if it can be archived.
func spansOf(ctx context.Context, from log.Cluster, t log.Topic) (map[log.Partition]log.Span, error) {
	switch {
	case t.Refused != nil:
		return nil, t.Refused
	case t.Compacted:
		return nil, errors.New("the topic is compacted, so it can't be archived: compaction removes earlier records; remove the topic from the mirror's configuration")
	case t.ID == log.TopicID{}:
		return nil, errors.New("the cluster does not report topic ids: Kafka 2.8 or later is required")
	}
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	return from.Spans(ctx, t.Name)
}

// topics describes the topics to archive that exist, and forgets the partitions of all others.
func (w *Writer) topics(ctx context.Context, from log.Cluster) map[string]log.Topic {
	asking, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	names, unlisted := w.config.Topics(asking)
	if unlisted != nil {
		names = slices.Clone(names)
		for _, s := range w.Status() {
			names = append(names, s.Partition.Topic)
		}
	}
	topics, err := from.Describe(asking, slices.Compact(slices.Sorted(slices.Values(names)))...)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.report(ctx, &w.unanswered, errors.Join(unlisted, err), "not all topics to archive can be listed; retrying")
	if err == nil {
		maps.DeleteFunc(w.partitions, func(p log.Partition, _ *partition) bool {
			t, ok := topics[p.Topic]
			return !ok || t.Refused == nil && p.Index >= t.Partitions
		})
	}
	return topics
}

// due returns the partitions of a topic whose interval is over. If the cluster tells of none, the first stands for all.
func (w *Writer) due(t log.Topic) (due []*partition) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	for i := range max(t.Partitions, 1) {
		at := log.Partition{Topic: t.Name, Index: i}
		if w.partitions[at] == nil {
			w.partitions[at] = &partition{Partition: at, caughtUp: now}
		}
		if p := w.partitions[at]; !now.Before(p.due) {
			due = append(due, p)
		}
	}
	return due
}

// report stores the outcome of a try, and logs a failure unless it is the last one again.
func (w *Writer) report(ctx context.Context, last *error, err error, message string, args ...any) {
	if err != nil && ctx.Err() == nil && fmt.Sprint(*last) != err.Error() {
		w.config.Logger.Warn(message, append(args, "error", err)...)
	}
	*last = err
}
