package pgwire

import (
	"context"
	"maps"
	"math"
	"runtime/debug"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/query"
)

// SUBSCRIBE has rows without an end. They are made beside the session, so that it can send what it has before it waits for more, and a
// FETCH can stop waiting.

const (
	// feedRows is how many rows of a subscription are made ahead of its client, and feedBytes about how much their text may take.
	feedRows, feedBytes = 64, 256 << 10
	// toldWithin is how long a subscriber that has stopped reading can still learn why it was cut off. Only its connection is held by then.
	toldWithin = 10 * time.Minute
	// A FETCH that need not wait any longer takes rows while each comes within atHand, for at most gatherFor.
	atHand, gatherFor = 5 * time.Millisecond, 250 * time.Millisecond
	// forever is the timeout of a FETCH without one.
	forever time.Duration = math.MaxInt64
)

var errTooSlow = errorf(exhausted, "a client that reads faster, or a subscription to fewer keys",
	"the subscriber is too slow: it has taken no row for %s, so the subscription has ended", fetchWithin)

// planRows plans what a COPY or a cursor reads: a subscription, unless that is nil.
func (c *session) planRows(ctx context.Context, s *sql.Select, subscribe *sql.Subscribe, params []sqltype.Type) (*plan, error) {
	if subscribe != nil {
		return c.planSubscribe(ctx, subscribe, params)
	}
	return c.planSelect(ctx, s, params)
}

func (c *session) planSubscribe(session context.Context, s *sql.Subscribe, params []sqltype.Type) (*plan, error) {
	ctx, cancel := context.WithCancelCause(session)
	defer cancel(nil)
	defer c.interruptible(cancel)()
	sub, err := query.PrepareSubscription(ctx, c.source, s, params)
	if read := c.unknownDeclarations(ctx, s.Select, err); read != nil {
		last := read[len(read)-1]
		err = errorf(sql.WrongObject, "a materialized view over it", "%s %q stores no rows, so it can't be subscribed to", last.Kind, last.Name)
	}
	if err != nil {
		return nil, causeOf(ctx, err)
	}
	columns := c.settings.described(sub.Columns)
	return &plan{tag: "SELECT", columns: columns, params: sub.Params, parts: sub.Parts, follow: func(ctx context.Context, args []crdt.Value) *feed {
		f := &feed{c: c, session: session, progress: s.Progress, events: make(chan event, feedRows), ahead: semaphore.NewWeighted(feedBytes)}
		if !sameColumns(columns, c.settings.described(sub.Columns)) {
			f.err = errOtherColumns
			close(f.events)
			return f
		}
		caller := c.caller()
		f.notice = caller.Notice
		caller.Settings, caller.Set = maps.Clone(caller.Settings), nil
		go f.run(ctx, sub, caller, args)
		return f
	}}, nil
}

// feed is a running subscription.
type feed struct {
	c        *session
	session  context.Context
	progress bool // the client wants such rows
	notice   func(text string)
	events   chan event          // closed at the end
	ahead    *semaphore.Weighted // the bytes of events
	err      error               // why it has ended; set before events is closed

	// Only the session uses these.
	row    []crdt.Value // the next one; nil if it has not come
	synced bool         // the snapshot has come
	ended  bool
}

// event is a row or a notice.
type event struct {
	row    []crdt.Value
	notice string
}

// bytes returns what the event counts towards feedBytes.
func (e event) bytes() (n int64) {
	for _, v := range e.row {
		n += int64(len(v.Text()))
	}
	return min(n, feedBytes)
}

// run makes the events, until ctx ends.
func (f *feed) run(ctx context.Context, sub *query.Subscription, caller query.Session, args []crdt.Value) {
	server := f.c.server
	defer close(f.events)
	defer func() {
		if p := recover(); p != nil {
			server.o.Logger.Error("a subscription panicked", phrases.OfPanic(server.o.Logger, p, debug.Stack())...)
			f.err = errorf(internalError, "", "internal error: the subscription has failed; see the node's log")
		}
	}()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	send := func(e event) error {
		if !f.offer(ctx, e) && ctx.Err() == nil {
			server.slow.Inc()
			cancel(errTooSlow)
		}
		return ctx.Err()
	}
	caller.Notice = func(text string) { _ = send(event{notice: text}) } // a failure has ended ctx
	f.err = sub.Run(ctx, caller, args, server.o.Subscribed, func(row []crdt.Value) error { return send(event{row: row}) })
	if context.Cause(ctx) == errTooSlow {
		f.err = errTooSlow
	}
}

// offer queues an event, and reports whether there was room within fetchWithin.
func (f *feed) offer(ctx context.Context, e event) bool {
	bytes := e.bytes()
	fits := f.ahead.TryAcquire(bytes)
	if fits {
		select {
		case f.events <- e:
			return true
		default:
		}
	}
	ctx, cancel := context.WithTimeout(ctx, fetchWithin)
	defer cancel()
	if !fits && f.ahead.Acquire(ctx, bytes) != nil {
		return false
	}
	select {
	case f.events <- e:
		return true
	case <-ctx.Done():
		return false
	}
}

// stop waits for the end of a feed whose context has ended.
func (f *feed) stop() {
	for range f.events {
	}
}

// receive takes an event, and reports whether one has come in time. Before it waits, it sends the client what is pending.
func (f *feed) receive(within time.Duration) bool {
	out := &f.c.out
	out.patience = toldWithin
	var e event
	var open bool
	select {
	case e, open = <-f.events:
	default:
		if out.flush(); out.failed != nil {
			return false
		}
		select {
		case e, open = <-f.events:
		case <-time.After(within):
			return false
		}
	}
	f.ahead.Release(e.bytes())
	switch {
	case !open:
		f.ended = true
	case e.row == nil:
		f.notice(e.notice)
	case e.row[0].Text() != query.OpProgress:
		f.row = e.row
	case f.progress:
		f.synced, f.row = true, e.row
	default:
		f.synced = true
	}
	return true
}

// ready reports whether next would not wait.
func (f *feed) ready() bool { return f.row != nil || f.ended }

// next is a portal's next.
func (f *feed) next() (row []crdt.Value, err error, more bool) { //nolint:staticcheck // the order is that of iter.Pull2
	for !f.ready() {
		if !f.receive(forever) {
			return nil, f.c.out.failed, true
		}
	}
	if f.row == nil {
		return nil, f.err, true
	}
	row, f.row = f.row, nil
	return row, nil, true
}

// batch returns what tells a FETCH whether to take one more row. Without a timeout, it waits for one row, and for all of the snapshot.
func (f *feed) batch(timeout time.Duration) (more func() bool) {
	var due time.Time // when it stops waiting; zero while that is unknown
	if timeout != forever {
		due = time.Now().Add(timeout)
	}
	taken := false
	return func() bool {
		for {
			if due.IsZero() && taken && f.synced {
				due = time.Now()
			}
			within := forever
			if !due.IsZero() {
				within = max(time.Until(due), atHand)
			}
			switch {
			case taken && !due.IsZero() && time.Since(due) > gatherFor:
				return false
			case f.ready():
				taken = true
				return true
			case !f.receive(within):
				return false
			}
		}
	}
}

// awaitSynced starts a cursor's subscription without a snapshot, and waits until it follows the changes.
func (c *session) awaitSynced(p *portal) error {
	defer c.interruptible(p.cancel)()
	p.start()
	for !p.feed.synced && !p.feed.ended {
		if !p.feed.receive(forever) {
			return c.out.failed
		}
	}
	if !p.feed.synced {
		return p.fail(p.feed.err)
	}
	return nil
}

// timeoutOf returns how long a FETCH waits for the rows of a subscription.
func timeoutOf(f *sql.Fetch) (time.Duration, error) {
	if f.Timeout == nil {
		return forever, nil
	}
	d, ok := parseTimeout(f.Timeout.Text)
	if !ok {
		return 0, sql.Errorf(f.Timeout, sql.WrongValue, "a duration such as '500ms', '1s' or '2min'", "the timeout can't be %.64q", f.Timeout.Text)
	}
	return d, nil
}

// whyEnding returns why the context of a session has ended, if its client is still there.
func (c *session) whyEnding() error {
	if c.serving.Err() != nil {
		return errStopping
	}
	return errLoggedOut
}
