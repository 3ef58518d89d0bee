package query

import (
	"cmp"
	"slices"
	"sort"
	"strconv"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/frame"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// windowFunction is a function that needs OVER.
type windowFunction struct {
	usage    string
	takes    []sqltype.Type // the zero Type stands for any
	optional int
	gives    sqltype.Type // zero: that of its first argument
	value    func(*partition) (crdt.Value, error)
}

func counted(f func(*partition) int) func(*partition) (crdt.Value, error) {
	return func(p *partition) (crdt.Value, error) { return crdt.Int(int64(f(p))), nil }
}

var windowFunctions = map[string]windowFunction{
	"row_number":   {"row_number()", nil, 0, intType, counted(func(p *partition) int { return p.at + 1 })},
	"rank":         {"rank()", nil, 0, intType, counted(func(p *partition) int { return p.peers.from + 1 })},
	"dense_rank":   {"dense_rank()", nil, 0, intType, counted(func(p *partition) int { return p.ranks })},
	"percent_rank": {"percent_rank()", nil, 0, floatType, func(p *partition) (crdt.Value, error) { return ratio(p.peers.from, len(p.rows)-1), nil }},
	"cume_dist":    {"cume_dist()", nil, 0, floatType, func(p *partition) (crdt.Value, error) { return ratio(p.peers.to, len(p.rows)), nil }},
	"ntile":        {"ntile(buckets)", []sqltype.Type{intType}, 0, scalar.Integer, (*partition).tile},
	"lag":          {"lag(x, rows, default)", []sqltype.Type{{}, intType, {}}, 2, sqltype.Type{}, func(p *partition) (crdt.Value, error) { return p.neighbour(-1) }},
	"lead":         {"lead(x, rows, default)", []sqltype.Type{{}, intType, {}}, 2, sqltype.Type{}, func(p *partition) (crdt.Value, error) { return p.neighbour(+1) }},
	"first_value":  {"first_value(x)", []sqltype.Type{{}}, 0, sqltype.Type{}, func(p *partition) (crdt.Value, error) { return p.ofFrame(1) }},
	"last_value":   {"last_value(x)", []sqltype.Type{{}}, 0, sqltype.Type{}, func(p *partition) (crdt.Value, error) { return p.ofFrame(-1) }},
	"nth_value":    {"nth_value(x, n)", []sqltype.Type{{}, intType}, 0, sqltype.Type{}, (*partition).nth},
}

func ratio(part, whole int) crdt.Value { return crdt.Float(float64(part) / float64(max(whole, 1))) }

func (s scope) windowArguments(c *sql.Call, f windowFunction) ([]*term, error) {
	if len(c.Args) > len(f.takes) || len(c.Args) < len(f.takes)-f.optional || c.Filter != nil {
		return nil, sql.Errorf(c, sql.UnknownFunction, f.usage+" OVER (...)", "function %s does not exist for these arguments", c.Name)
	}
	args, err := each(upTo(len(c.Args)), func(i int) (*term, error) { return s.argument(c, c.Args[i], f.takes[i]) })
	if len(args) < 3 {
		return args, err
	}
	values, err := s.alike([]sql.Expr{c.Args[0], c.Args[2]}, c.Name)
	if err != nil {
		return nil, err
	}
	return []*term{values[0], args[1], values[1]}, nil
}

// span is the rows of a partition from one place up to, but without, another.
type span struct{ from, to int }

// partition computes a call for the rows of one partition, in their order.
type partition struct {
	of     *windows
	call   *windowCall
	rows   []numbered
	memory *memory

	at     int   // the place of the current row
	peers  span  // the rows that tie with it
	ranks  int   // the runs of peers so far
	starts []int // of all runs, and their end; only for GROUPS
	valued []int // the places at which the first argument is not null; only for IGNORE NULLS

	// For an aggregate:
	last   span // the frame of the row before
	result crdt.Value
	slider *frame.Frame
	pushed int
}

func (p *partition) fill() error {
	defer p.memory.release()
	var last crdt.Value
	for p.at = range p.rows {
		if p.at == p.peers.to {
			p.peers = span{p.at, p.at + equalToFirst(p.rows[p.at:], p.call.order)}
			p.ranks++
		}
		v, err := p.call.value(p)
		if err == nil && v != last {
			last = v.Clone()
			err = p.of.held.memory.take(len(v.Text()))
		}
		if err = cmp.Or(err, p.of.tick()); err != nil {
			return err
		}
		p.call.results[p.rows[p.at].number] = last
	}
	return nil
}

// row returns the row at a place. It is valid until the next call.
func (p *partition) row(place int) []crdt.Value {
	p.of.held.load(p.of.row, int(p.rows[place].number))
	return p.of.row
}

// positive returns an argument that counts from 1, or 0 for null.
func (p *partition) positive(arg, place int) (int64, error) {
	t := p.call.args[arg]
	v, err := t.eval(p.row(place))
	if err == nil && !v.IsNull() && v.Int() < 1 {
		err = sql.Errorf(t.at, sql.WrongValue, "1 or more", "the argument of %s is %d", p.call.at.Name, v.Int())
	}
	return v.Int(), err
}

// tile is ntile. The first buckets have one row more than the others.
func (p *partition) tile() (crdt.Value, error) {
	buckets, err := p.positive(0, 0)
	if err != nil || buckets == 0 {
		return crdt.Null(), err
	}
	at := int64(p.at)
	size := int64(len(p.rows)) / buckets
	larger := int64(len(p.rows)) % buckets
	if at < larger*(size+1) {
		return crdt.Int(at/(size+1) + 1), nil
	}
	return crdt.Int((at-larger)/size + 1), nil
}

func (p *partition) neighbour(direction int64) (v crdt.Value, err error) {
	args := p.call.args
	distance := crdt.Int(1)
	if len(args) > 1 {
		if distance, err = args[1].eval(p.row(p.at)); err != nil || distance.IsNull() {
			return v, err
		}
	}
	place, err := p.placeAway(direction * distance.Int())
	switch {
	case err != nil:
		return v, err
	case place >= 0 && place < int64(len(p.rows)):
		return args[0].eval(p.row(int(place)))
	case len(args) > 2:
		return args[2].eval(p.row(p.at))
	}
	return v, nil
}

// placeAway returns the place that lies some rows after the current one, or before it for a negative number. It may be outside the
// partition, as a sum that wraps is. With IGNORE NULLS, only the rows count whose first argument is not null.
func (p *partition) placeAway(rows int64) (int64, error) {
	if !p.call.at.Over.IgnoreNulls || rows == 0 {
		return int64(p.at) + rows, nil
	}
	if err := p.findValued(); err != nil {
		return 0, err
	}
	index, isValued := slices.BinarySearch(p.valued, p.at)
	if rows > 0 && !isValued {
		index--
	}
	if target := int64(index) + rows; target >= 0 && target < int64(len(p.valued)) {
		return int64(p.valued[target]), nil
	}
	return -1, nil
}

// findValued sets valued, unless that is done.
func (p *partition) findValued() error {
	if p.valued != nil {
		return nil
	}
	if err := p.memory.take(len(p.rows) * strconv.IntSize / 8); err != nil {
		return err
	}
	p.valued = make([]int, 0, len(p.rows))
	for place := range p.rows {
		v, err := p.call.args[0].eval(p.row(place))
		if err = cmp.Or(err, p.of.tick()); err != nil {
			return err
		}
		if !v.IsNull() {
			p.valued = append(p.valued, place)
		}
	}
	return nil
}

func (p *partition) nth() (crdt.Value, error) {
	n, err := p.positive(1, p.at)
	if err != nil || n == 0 {
		return crdt.Null(), err
	}
	return p.ofFrame(n)
}

// ofFrame returns the first argument in row n of the frame, from 1, or in its last row for -1.
func (p *partition) ofFrame(n int64) (crdt.Value, error) {
	f, err := p.frame()
	switch {
	case err != nil || max(n, 1) > int64(f.to-f.from):
		return crdt.Null(), err
	case n < 0:
		return p.call.args[0].eval(p.row(f.to - 1))
	}
	return p.call.args[0].eval(p.row(f.from + int(n) - 1))
}

// frame returns that of the current row.
func (p *partition) frame() (span, error) {
	first, err := p.rowsAt(p.call.from)
	if err != nil {
		return span{}, err
	}
	last, err := p.rowsAt(p.call.to)
	return span{first.from, max(first.from, last.to)}, err
}

// rowsAt returns the rows at an edge of the frame. If there are none, it is the empty span where they would be.
func (p *partition) rowsAt(e edge) (span, error) {
	n := len(p.rows)
	switch {
	case e.side == 0 && (p.call.byRange || p.call.byGroups):
		return p.peers, nil
	case e.side == 0:
		return span{p.at, p.at + 1}, nil
	case e.distance == nil:
		return span{0, n}, nil
	}
	v, err := e.distance.eval(p.row(p.at))
	if err != nil {
		return span{}, err
	}
	if !p.call.byRange {
		if v.IsNull() || v.Int() < 0 {
			return span{}, wrongDistance(e)
		}
		distance := e.side * int(min(v.Int(), int64(n)))
		if p.call.byGroups {
			return p.run(p.ranks - 1 + distance), nil
		}
		return oneOf(p.at+distance, n), nil
	}
	key := &p.call.order[0]
	compared := func(place int) int { return key.compare(p.rows[place].row[key.value], v) }
	if compared(p.at)*e.side > 0 || v.IsNull() != p.rows[p.at].row[key.value].IsNull() {
		return span{}, wrongDistance(e)
	}
	return span{sort.Search(n, func(i int) bool { return compared(i) >= 0 }), sort.Search(n, func(i int) bool { return compared(i) > 0 })}, nil
}

// oneOf returns the span of one place among n, which is empty beyond them.
func oneOf(place, n int) span { return span{min(max(place, 0), n), min(max(place+1, 0), n)} }

// run returns a run of peers by its number, from 0.
func (p *partition) run(i int) span {
	if p.starts == nil {
		for at := 0; at < len(p.rows); at += equalToFirst(p.rows[at:], p.call.order) {
			p.starts = append(p.starts, at)
		}
		p.starts = append(p.starts, len(p.rows))
	}
	s := oneOf(i, len(p.starts)-1)
	return span{p.starts[s.from], p.starts[s.to]}
}

func wrongDistance(e edge) error {
	return sql.Errorf(e.distance.at, sql.WrongValue, "", "the distance in a frame must not be null or negative")
}

// aggregated returns the aggregate of the current row's frame.
func (p *partition) aggregated() (crdt.Value, error) {
	f, err := p.frame()
	switch {
	case err != nil || (p.at > 0 && f == p.last):
	case p.call.aggregate.finish != nil:
		p.result, err = p.gather(f)
	default:
		p.result, err = p.slide(f)
	}
	p.last = f
	return p.result, cmp.Or(err, p.of.meter.Check())
}

func (p *partition) gather(f span) (crdt.Value, error) {
	defer p.memory.release()
	var g gathering
	for place := f.from; place < f.to; place++ {
		if err := cmp.Or(g.add(p.call.aggregate, p.row(place), p.memory), p.of.spend(p.call.at)); err != nil {
			return crdt.Null(), err
		}
	}
	return p.of.finish(p.call.aggregate, g.rows)
}

func (p *partition) slide(f span) (crdt.Value, error) {
	a := p.call.aggregate
	if p.slider == nil || f.from < p.last.from || f.to < p.last.to { // a distance in months can move an edge back
		p.slider = frame.Free(a.op, a.param, p.call.from == edge{side: -1})
		p.pushed = f.from
	}
	for ; p.pushed < f.to; p.pushed++ {
		v, err := a.value(p.row(p.pushed))
		if err = cmp.Or(err, p.of.tick()); err != nil {
			return v, err
		}
		p.slider.Push(frame.Value{Value: v, Row: int64(p.pushed)})
		if p.slider.Running() {
			p.slider.Cover(0, int64(p.pushed))
		}
		if err := p.memory.take(p.slider.Size() - p.memory.bytes); err != nil {
			return v, err
		}
	}
	if !p.slider.Cover(int64(f.from), int64(f.to-1)) {
		return crdt.Null(), sql.Errorf(p.call.at, tooLarge, "a shorter frame", "the values of a frame have more than %d MiB", frame.MaxBytes>>20)
	}
	v, cut := p.slider.Result()
	if cut {
		return v, a.tooManyValues()
	}
	return conform(a.at, v, a.gives)
}
