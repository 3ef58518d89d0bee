package logtest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/log"
)

var transactorTests = []contractTest{
	{"records and cursor stand together", testCommit},
	{"a cursor that is sent early counts with its records", testPrefetchCursor},
	{"one writer of a transactional id", testFence},
	{"a writer that is stopped leaves nothing open", testStopped},
}

// writer is a Transactor whose id is the topic that it writes to.
type writer struct {
	log.Transactor
	t     *testing.T
	c     cluster
	topic string
}

func (c cluster) writer(t *testing.T, p log.Partition) writer {
	t.Helper()
	tr, err := c.Transact(t.Context(), p.Topic, Logger(t))
	if errors.Is(err, errors.ErrUnsupported) {
		t.Skip("the cluster has no transactions")
	}
	must(t, "transact", err)
	t.Cleanup(tr.Close)
	return writer{tr, t, c, p.Topic}
}

func (w writer) write(values ...string) error {
	var messages []log.Message
	for _, v := range values {
		messages = append(messages, log.Message{Topic: w.topic, Partition: log.AnyPartition, Key: []byte(v), Value: []byte(v)})
	}
	return w.Write(w.t.Context(), messages)
}

// commit writes values, and commits them with a cursor.
func (w writer) commit(cursor string, values ...string) error {
	return errors.Join(w.write(values...), w.Commit(w.t.Context(), log.Cursor{Topic: w.topic, Text: cursor}))
}

func (w writer) prefetch(cursor string) {
	w.PrefetchCursor(w.t.Context(), log.Cursor{Topic: w.topic, Text: cursor})
}

// leaveOpen writes a value to partition 0, and returns when the cluster holds it in the open transaction. Write need not send
// anything, so more follows until it has.
func (w writer) leaveOpen(value string) {
	w.t.Helper()
	w.awaitEnd(func(end log.End) bool { return end.Written == end.Committed })
	messages := []log.Message{{Topic: w.topic, Value: []byte(value)}, {Topic: w.topic, Value: make([]byte, 100<<10)}}
	w.awaitEnd(func(end log.End) bool {
		if end.Written > end.Committed {
			return true
		}
		must(w.t, "write", w.Write(w.t.Context(), messages))
		return false
	})
}

// awaitEnd returns when the end of partition 0 is as wanted.
func (w writer) awaitEnd(wanted func(log.End) bool) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), within)
	defer cancel()
	for p := (log.Partition{Topic: w.topic}); ; {
		ends, err := w.c.Ends(ctx, p)
		must(w.t, "list ends", errors.Join(err, ctx.Err()))
		if end, ok := ends[p]; ok && wanted(end) {
			return
		}
	}
}

// want demands that just this cursor and these values are committed.
func (w writer) want(cursor string, values ...string) {
	w.t.Helper()
	if found, err := w.Cursors(w.t.Context()); err != nil || len(found) != 1 || found[0].Text != cursor {
		w.t.Errorf("the cursors are %q (%v), want %q", found, err, cursor)
	}
	if got := w.c.Committed(w.t, w.topic); !slices.Equal(got, values) {
		w.t.Errorf("committed are %.20q, want %q", got, values)
	}
}

func testCommit(t *testing.T, c cluster) {
	p := c.topic(t, 3)
	w := c.writer(t, p)
	if found, err := w.Cursors(t.Context()); err != nil || len(found) > 0 {
		t.Fatalf("the cursors of a new id are %q, %v", found, err)
	}
	must(t, "a cursor alone", w.commit("0"))
	var want []string
	for i := range 3 {
		a, b := fmt.Sprint(i, "-a"), fmt.Sprint(i, "-b")
		must(t, "commit", errors.Join(w.write(a), w.commit(fmt.Sprint(i+1), b)))
		want = append(want, a, b)
	}
	w.want("3", want...)
	must(t, "a cursor alone", w.commit("4"))
	w.leaveOpen("x")
	w.Close()
	w = c.writer(t, p)
	w.want("4", want...)
	must(t, "commit", w.commit("5", "y"))
	w.want("5", append(want, "y")...)
}

func testPrefetchCursor(t *testing.T, c cluster) {
	p := c.topic(t, 3)
	w := c.writer(t, p)
	send := func(announced, cursor string, values ...string) error {
		w.prefetch(announced)
		return w.commit(cursor, values...)
	}
	must(t, "as announced", send("1", "1", "a"))
	w = c.writer(t, p)
	w.want("1", "a")
	must(t, "another cursor", send("wrong", "2", "b"))
	w.want("2", "a", "b")
	must(t, "no records", send("3", "3"))
	for _, records := range []bool{false, true} {
		w.prefetch("never")
		if records {
			w.leaveOpen("x")
		}
		w.Close()
		w = c.writer(t, p)
		w.want("3", "a", "b")
	}
	young := c.writer(t, p)
	if send("4", "4", "c") == nil {
		t.Error("a writer that was fenced has committed")
	}
	young.want("3", "a", "b")
}

func testFence(t *testing.T, c cluster) {
	p := c.topic(t, 1)
	old := c.writer(t, p)
	must(t, "commit", old.commit("1", "a"))
	old.leaveOpen("b")
	young := c.writer(t, p)
	young.want("1", "a")
	wantErr(t, old.commit("2", "c"), log.ErrFenced)
	old.Close()
	must(t, "commit", young.commit("2", "d"))
	young.want("2", "a", "d")
}

// Consumers wait for an open transaction, so a writer must not leave its own to a timeout.
func testStopped(t *testing.T, c cluster) {
	w := c.writer(t, c.topic(t, 1))
	w.leaveOpen("a")
	stopped, cancel := context.WithCancel(t.Context())
	cancel()
	wantErr(t, w.Commit(stopped, log.Cursor{Topic: w.topic, Text: "1"}), context.Canceled)
	w.Close()
	w.awaitEnd(func(end log.End) bool { return end.Written == end.Committed })
	if got := c.Committed(t, w.topic); len(got) > 0 {
		t.Errorf("committed are %.20q", got)
	}
}
