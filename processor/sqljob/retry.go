package sqljob

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
)

// A query is planned in one pass, so some choices are made before it is known whether they do. The cheapest is tried first. An error
// that another choice avoids says so, and the query is planned again. What the first choices accept is never translated otherwise.

// maxRetries bounds the choices that are revised for one query.
const maxRetries = plan.MaxStages

// choices are those that earlier tries have revised.
type choices struct {
	asColumns map[*sql.Window]bool       // see windowsAsColumns
	retimed   map[*sql.CreateSource]bool // see orTimedBy
	keyless   map[sql.Pos]bool           // joins; see keyOfKeyless
	notIn     map[sql.Pos]bool           // see notInOverNulls; it needs no second try
	ofEvents  map[sql.Pos]bool           // the comparisons with the clock that are values of single events; nor do they
	untimed   []untimed                  // see orAsWindows
	// unwatermarked is a time that a source goes by, and has no watermark for; or nil.
	unwatermarked *sql.Name
	general       bool // no binder is plain
	freezes       bool // see beginsFreezing
	revised       int
}

// avoidable is an error that a try with another choice does not have. revise makes that choice, and reports whether it is new.
type avoidable struct {
	error
	revise func(*choices) bool
}

func (a avoidable) Unwrap() error { return a.error }

// revise reports whether another try may do better than the planner's, which has ended with an error.
func (p *planner) revise(err error) bool {
	c := p.choices
	c.revised++
	if c.revised > maxRetries {
		return false
	}
	if p.wasPlain {
		c.general = true
		return true
	}
	a, ok := errors.AsType[avoidable](err)
	return ok && a.revise(c)
}

// orAsColumns marks an error that windows don't have if their bounds are computed columns. It skips those that are nil, or cut earlier.
func orAsColumns(err error, all ...*windowing) error {
	return avoidable{err, func(c *choices) (revised bool) {
		for _, w := range all {
			if w != nil && w.node != nil && w.computable() && !c.asColumns[w.call] {
				c.asColumns[w.call] = true
				revised = true
			}
		}
		return revised
	}}
}

// untimed is a call of windows whose bounds are columns since its time is not the source's. retime makes it so.
type untimed struct {
	call   *sql.Window
	retime func(*choices) bool
}

// orAsWindows marks an error that goes away if such windows give their rows a time.
func orAsWindows(err error) error {
	return avoidable{err, func(c *choices) (revised bool) {
		for _, u := range c.untimed {
			if u.retime(c) {
				delete(c.asColumns, u.call)
				revised = true
			}
		}
		return revised
	}}
}

// orKeyless marks the error of a join without a key, which may have equalities under OR, or a side to broadcast.
func orKeyless(err error, join sql.Pos) error {
	return avoidable{err, func(c *choices) bool {
		known := c.keyless[join]
		c.keyless[join] = true
		return !known
	}}
}

// orTimedBy marks an error that goes away if an expression is the source's event time. A WATERMARK gives way only to the log's timestamp.
func (s *source) orTimedBy(err error, e sql.Expr) error {
	by := columnOf(e)
	if by == nil || by.source != s || s.table || !by.Type.IsTime() || (s.create.Watermark != nil && by.field != recordTime) {
		return err
	}
	return avoidable{err, func(c *choices) bool {
		name := sql.Name{Pos: e.Place(), Text: by.name, Written: by.name}
		if c.retimed[s.create] || s.find(name) != by {
			return false
		}
		c.retimed[s.create] = true
		s.create.Watermark = nil
		if by.field != recordTime {
			s.create.Watermark = &sql.Watermark{Column: name, As: &sql.Column{Pos: name.Pos, Path: []sql.Name{name}}}
			c.unwatermarked = &name
			s.create.Options = lists.Filter(s.create.Options, func(o sql.Option) bool { return o.Path[0] != processingTime })
			s.create.Options = withDefault(s.create.Options, name, "max_future", "none")
		}
		return true
	}}
}

// withDefault returns options that have one of that name.
func withDefault(options []sql.Option, at sql.Node, name, value string) []sql.Option {
	if optionAt(options, name) != nil {
		return options
	}
	return append(slices.Clip(options), sql.Option{Pos: at.Place(), Path: []string{name}, Value: &sql.Literal{Pos: at.Place(), Kind: sql.String, Text: value}})
}

// viewOptions returns the options of the view that go into the job file. Without a watermark a record counts while its rows are kept.
func (s *script) viewOptions() []sql.Option {
	options := lists.Filter(s.view.Options, func(o sql.Option) bool {
		switch strings.Join(o.Path, ".") {
		case joinTTLOption, stateTTLOption, sortedOption, batchOption, inclusiveOption, eventTimeOption, deduplicationTTLOption, TimeZoneOption:
			return false
		case uniqueKeyOption:
			return s.view.Key == nil || o.Value.Kind != sql.Bool // the job's parser rejects those
		}
		return true
	})
	if s.choices.unwatermarked == nil {
		return options
	}
	if optionAt(options, "ttl") == nil {
		options = withDefault(options, s.view, "retention", "forever")
	}
	kept := cmp.Or(optionAt(options, "retention"), optionAt(options, "ttl")).Text
	return withDefault(options, s.view, "allowed_lateness", strings.Replace(kept, "forever", neverLate, 1))
}
