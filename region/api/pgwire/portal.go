package pgwire

import (
	"context"
	"errors"
	"iter"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/processor/sql/query"
)

// portal is a statement with its arguments, which may have given some of its rows.
type portal struct {
	of     *statement
	plan   *plan
	args   []crdt.Value
	fields []field
	size   int
	ctx    context.Context
	cancel context.CancelCauseFunc

	next        func() ([]crdt.Value, error, bool) // nil before the first row and after the last
	stop        func()                             // releases what next holds
	feed        *feed                              // that next reads, for a SUBSCRIBE
	fetched     time.Time
	ended       bool
	described   bool // by a message of the protocol
	warned      bool // of a FETCH that waits for its whole count
	held, lasts bool // it is a cursor WITH HOLD; and its transaction has committed
}

// open makes a portal, in place of any that has its name.
func (c *session) open(ctx context.Context, name string, s *statement, args []crdt.Value, f formats) *portal {
	c.closePortal(name)
	p := &portal{of: s, plan: s.plan, args: args, fields: f.fields(s.plan.columns)}
	p.begin(ctx)
	c.portals[name] = p
	return p
}

func (c *session) portal(name string) (*portal, error) {
	if p := c.portals[name]; p != nil {
		return p, nil
	}
	return nil, errorf(unknownPortal, "", "portal %.64q does not exist", name)
}

func (c *session) closePortal(name string) {
	if p := c.portals[name]; p != nil {
		delete(c.portals, name)
		p.end()
	}
}

func (c *session) closePortals() {
	for name := range c.portals {
		c.closePortal(name)
	}
}

func (p *portal) begin(ctx context.Context) {
	p.ctx, p.cancel = context.WithCancelCause(ctx)
	p.ended = false
}

// end releases what a portal holds. It gives no more rows.
func (p *portal) end() {
	p.cancel(nil)
	p.ended = true
	if p.next != nil {
		p.next, p.feed = nil, nil
		p.stop()
	}
}

func (c *session) execute(m *pgproto3.Execute) error {
	p, err := c.portal(m.Portal)
	if err != nil {
		return err
	}
	return c.fetch(p, int(max(int32(m.MaxRows), 0)))
}

// fetch runs a portal until it has given most rows, or all for 0.
func (c *session) fetch(p *portal, most int) (err error) {
	tag := p.plan.tag
	switch {
	case c.state == aborted && !p.plan.recovers:
		return errAborted
	case p.plan.copies != nil:
		var n int
		n, err = c.copyOut(p)
		tag += " " + strconv.Itoa(n)
	case p.plan.hasRows():
		var n int
		zone := c.settings.zone()
		n, err = c.sendRows(p, most, func(b []byte, row []crdt.Value) ([]byte, error) { return appendDataRow(b, p.fields, row, zone) })
		if err == nil && !p.ended {
			c.out.send(&pgproto3.PortalSuspended{})
			return nil
		}
		if tag != "SHOW" && tag != "EXPLAIN" {
			tag += " " + strconv.Itoa(n)
		}
	case p.plan.act != nil:
		tag, err = p.plan.act(p)
	default:
		c.out.send(&pgproto3.EmptyQueryResponse{})
		return nil
	}
	if err == nil {
		c.out.send(&pgproto3.CommandComplete{CommandTag: []byte(tag)})
	}
	return err
}

// sendRows sends the message that appendRow makes of each row. Making it counts in the readers' share, and waiting for the client does not.
func (c *session) sendRows(p *portal, most int, appendRow func([]byte, []crdt.Value) ([]byte, error)) (n int, err error) {
	defer c.interruptible(p.cancel)()
	defer c.server.o.Running.BeginSQL(c.server.o.Gate.User(p.ctx), c.out.conn.RemoteAddr().String(), p.of.text)()
	meter := pace.NewMeter(p.ctx)
	more := func() bool { return true }
	if most > 0 && p.plan.follow != nil && !p.ended { // a driver hands over no row until its batch has ended
		p.start()
		more = p.feed.batch(forever)
	}
	for ; (most == 0 || n < most) && more(); n++ {
		row, err := p.pull()
		if row == nil {
			return n, err
		}
		if err := meter.Check(); err != nil {
			return n, p.fail(err)
		}
		b, err := appendRow(c.out.pending, row)
		meter.Stop()
		if err != nil {
			return n, err
		}
		if c.out.add(b); c.out.failed != nil {
			return n, c.out.failed
		}
	}
	p.fetched = time.Now()
	return n, nil
}

// start runs the portal's statement, unless it is running.
func (p *portal) start() {
	switch {
	case p.next != nil:
	case p.plan.follow != nil:
		p.feed = p.plan.follow(p.ctx, p.args)
		p.next, p.stop = p.feed.next, p.feed.stop
	default:
		p.next, p.stop = iter.Pull2(p.plan.rows(p.ctx, p.args))
	}
}

// pull returns the next row, or nil after the last.
func (p *portal) pull() ([]crdt.Value, error) {
	if p.ended {
		return nil, nil
	}
	p.start()
	row, err, more := p.next()
	switch {
	case !more:
		p.end()
	case err != nil || p.ctx.Err() != nil:
		return nil, p.fail(err)
	}
	return row, nil
}

// fail returns why a portal's rows have ended early.
func (p *portal) fail(err error) error {
	p.of.stale = errors.Is(err, query.ErrChanged)
	p.held = false                                    // else its rows would seem to end here
	if p.feed != nil && p.feed.session.Err() != nil { // a subscriber must know whether to connect again, and drivers report only the first error
		err = p.feed.c.whyEnding()
	}
	if err == errStopping || err == errLoggedOut {
		return err
	}
	return causeOf(p.ctx, err)
}
