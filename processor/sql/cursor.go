package sql

import (
	"math"
	"strconv"
)

// Declare is DECLARE Name CURSOR FOR Select.
type Declare struct {
	Pos
	Name         string
	Binary, Hold bool
	Select       *Select
	Subscribe    *Subscribe // in place of Select
}

// Fetch is FETCH or MOVE.
type Fetch struct {
	Pos
	Cursor string
	Count  int64 // math.MaxInt64 for ALL
	Move   bool  // the rows are not sent
	Rewind bool  // it is MOVE BACKWARD ALL or MOVE ABSOLUTE 0

	Timeout *Literal // nil without
}

const onlyForward = "FETCH, and a number or ALL: a cursor only goes forward"

func (p *parser) declare() *Declare {
	d := &Declare{Pos: p.advance().Pos, Name: p.name("the name of a cursor").Text}
	d.Binary = p.take("binary")
	_ = p.take("insensitive") || p.take("asensitive")
	if !p.take("no", "scroll") && p.sees("scroll") {
		refuse(p.next(), "SCROLL", "NO SCROLL: a cursor only goes forward")
	}
	if p.sees("subscription") {
		refuse(p.next(), "SUBSCRIPTION CURSOR", "DECLARE name CURSOR FOR SUBSCRIBE view")
	}
	p.expect("cursor")
	d.Hold = !p.take("without", "hold") && p.take("with", "hold")
	p.expect("for")
	if p.sees("subscribe") {
		d.Subscribe = p.subscribe()
	} else {
		d.Select = p.query()
	}
	return d
}

func (p *parser) fetch() *Fetch {
	verb := p.advance()
	f := &Fetch{Pos: verb.Pos, Move: verb.is("move"), Count: 1}
	_ = p.take("forward") || p.take("next")
	switch t := p.next(); {
	case f.Move && (p.sees("backward", "all") || (p.sees("absolute") && p.peek(1).written == "0")):
		p.at += 2
		f.Rewind = true
	case p.seesAny("backward", "prior", "first", "last", "absolute", "relative", "-"):
		refuse(t, "this direction", onlyForward)
	case p.take("all"):
		f.Count = math.MaxInt64
	case t.kind == number:
		n, err := strconv.ParseInt(p.advance().text, 10, 64)
		if err != nil || (n == 0 && !f.Move) {
			refuse(t, "this number of rows", onlyForward)
		}
		f.Count = n
	}
	_ = p.take("from") || p.take("in")
	f.Cursor = p.name("the name of a cursor").Text
	if p.take("with") {
		p.expect("(", "timeout")
		p.take("=")
		f.Timeout = p.constant()
		p.expect(")")
	}
	return f
}
