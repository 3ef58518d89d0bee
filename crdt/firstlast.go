package crdt

import "github.com/watershed-db/watershed/internal/aggregate"

// picked is the accumulator of first and last: a value with its record's Order.
type picked struct {
	v    Value // null before the first
	at   Order
	last bool
}

func newPicked(op Op, _ aggregate.Param) accumulator { return &picked{last: op == OpLast} }

// add keeps the value of the first or last record. Two values of the same record, which real data never has, are ordered by value.
func (p *picked) add(v Value, at Order) {
	if p.v.kind == KindNull {
		p.v, p.at = v.Clone(), at
		return
	}
	d := at.Compare(p.at)
	if d == 0 {
		if d = Compare(v, p.v); d == 0 {
			d = compareForms(v, p.v)
		}
	}
	if p.last {
		d = -d
	}
	loser := picked{v: v, at: at}
	if d < 0 {
		loser, p.at = *p, at
		if v != p.v {
			p.v = v.Clone()
		}
	}
	if p.hasHeader() {
		p.inherit(loser)
	}
}

func (p *picked) merge(o accumulator) {
	q := o.(*picked)
	p.add(q.v, q.at)
}

func (p *picked) mergeEncoded(r reader) reader {
	v, at := r.value(), Order{Time: r.Varint(), Offset: r.Varint(), Source: r.sharedSource()}
	if !r.Failed() {
		p.add(v, at)
	}
	return r
}

// skipPicked checks what picked.appendTo wrote.
func (r *reader) skipPicked() {
	r.value()
	r.Varint()
	r.Varint()
	r.sourceParts()
}

func (p *picked) appendTo(b []byte) []byte {
	b = appendVarint(appendValue(b, p.v), p.at.Time)
	return AppendSource(appendVarint(b, p.at.Offset), *p.at.Source)
}

func (p *picked) result() Value { return p.v }

func (p *picked) clone() extension {
	q := *p
	return &q
}

func (p *picked) size() int { return heldSize(p.v.text) }
