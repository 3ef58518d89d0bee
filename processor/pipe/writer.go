package pipe

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/transaction"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/deadletter"
	"github.com/watershed-db/watershed/processor/plan"
)

// ErrCursorLost says that Kafka does not know how far a source was written: it has no cursor, or its cursor has gone back.
var ErrCursorLost = errors.New("the position that the topic-to-topic job had committed to Kafka is lost, so the job can't tell where to continue")

// Writer writes the messages of one source in transactions. Each holds a cursor: the point below which everything is
// written. An error closes it, and the next Writer finds out whether the transaction committed. It is not
// safe for concurrent use.
type Writer struct {
	out   transaction.Writer[log.Message, log.Cursor]
	topic string
	at    crdt.Point
}

// Start says what is known about a source's progress when its Writer opens.
type Start struct {
	Source crdt.Source
	First  crdt.Point
	// Known is a point that was committed before Open was called, or First. The cursor can't lie below it.
	Known crdt.Point
}

// Open fences earlier Writers of a transactional id and returns a new one. It fails if the pipe's topics can't accept the
// source's messages, so that the function is not called in vain.
func Open(ctx context.Context, cluster log.Cluster, id string, j *plan.Plan, s Start, logger hclog.Logger) (*Writer, error) {
	if err := checkTopics(ctx, cluster, j, s.Source.Partition); err != nil {
		return nil, err
	}
	w := &Writer{topic: j.Pipe.To}
	err := w.out.Fence(func() (transaction.Sink[log.Message, log.Cursor], error) { return cluster.Transact(ctx, id, logger) })
	if err != nil {
		return nil, err
	}
	err = w.out.Resume(ctx, nil, func(cursors []log.Cursor) (err error) {
		if err := log.EndHanging(ctx, w.out.Sink(), append(topicsOf(j), deadletter.Topic)...); err != nil {
			return err
		}
		w.at, err = begin(cursors, s)
		if errors.Is(err, ErrCursorLost) && j.Pipe.Resume {
			logger.Warn("a pipe resumes from the region's point: later rows may be written twice", "offset", s.Known.Offset, "why", err)
			w.at, err = s.Known, nil
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return w, nil
}

// topicsOf returns the topics that a pipe writes.
func topicsOf(j *plan.Plan) []string {
	names := []string{j.Pipe.To}
	if j.SideOutputs.Invalid != "" {
		names = append(names, j.SideOutputs.Invalid)
	}
	return names
}

func checkTopics(ctx context.Context, cluster log.Cluster, j *plan.Plan, partition int32) error {
	names := topicsOf(j)
	found, err := cluster.Describe(ctx, names...)
	if err != nil {
		return err
	}
	for _, name := range names {
		switch t := found[name]; {
		case t.Partitions == 0 && t.Refused != nil:
			return fmt.Errorf("topic %s can't be described: %w", name, t.Refused)
		case t.Partitions == 0:
			return fmt.Errorf("topic %s does not exist", name)
		case t.ReadOnly:
			return fmt.Errorf("this region may not write to topic %s: in Kafka's ACLs, grant Write on the topic to the principal that Watershed's nodes use", name)
		case name == j.Pipe.To && t.Partitions <= partition:
			return fmt.Errorf("topic %s has no partition %d: give it as many partitions as %s has", name, partition, j.Sources()[0].Topic)
		}
	}
	return nil
}

// begin returns the point at which a source continues: the furthest of its cursors, or its first point if it has never written any.
func begin(cursors []log.Cursor, s Start) (crdt.Point, error) {
	at := s.First
	for _, c := range cursors {
		b, err := base64.RawStdEncoding.DecodeString(c.Text)
		var p crdt.Point
		if err == nil {
			p, err = crdt.DecodePoint(b)
		}
		if err != nil {
			return at, fmt.Errorf("%w: the cursor stored for topic %s can't be decoded: %w", ErrCursorLost, c.Topic, err)
		}
		if p.Offset > at.Offset {
			at = p
		}
	}
	if at.Offset < s.Known.Offset {
		return at, fmt.Errorf("%w: the job had written up to input offset %d, but the committed offset in Kafka is now %d. To continue from %[2]d, set `lost_cursor: resume` "+
			"in the job file; the job may then write some rows twice", ErrCursorLost, s.Known.Offset, at.Offset)
	}
	return at, nil
}

// Point returns the point below which everything is committed.
func (w *Writer) Point() crdt.Point { return w.at }

// Write adds messages to the transaction.
func (w *Writer) Write(ctx context.Context, messages []log.Message) error {
	return w.out.Write(ctx, messages)
}

// Commit commits what was written, which may be nothing, and the point that it leads to.
func (w *Writer) Commit(ctx context.Context, to crdt.Point) error {
	if err := w.out.Commit(ctx, w.cursor(to)); err != nil {
		return err
	}
	w.at = to
	return nil
}

func (w *Writer) cursor(at crdt.Point) log.Cursor {
	return log.Cursor{Topic: w.topic, Text: base64.RawStdEncoding.EncodeToString(crdt.AppendPoint(nil, at))}
}

// Close aborts what is not committed.
func (w *Writer) Close() { w.out.Close() }
