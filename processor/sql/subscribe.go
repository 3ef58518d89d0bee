package sql

import "strings"

// Subscribe is SUBSCRIBE. A relation's name stands as the query of its columns.
type Subscribe struct {
	Pos
	Select             *Select
	Snapshot, Progress bool
}

func (p *parser) subscribe() *Subscribe {
	s := &Subscribe{Pos: p.advance().Pos, Snapshot: true}
	if p.take("to"); p.sees("(") {
		s.Select = p.subquery()
	} else {
		s.Select = p.copiedRelation()
	}
	p.refuseOtherSubscriptions()
	if p.take("with") {
		enclosed(p, func() bool { return p.subscribeOption(s) })
	}
	p.refuseOtherSubscriptions()
	return s
}

// subscribeOption reads NAME, NAME value or NAME = value, and returns the value.
func (p *parser) subscribeOption(s *Subscribe) bool {
	option := &s.Snapshot
	if p.take("progress") {
		option = &s.Progress
	} else if !p.take("snapshot") {
		p.unexpected("SNAPSHOT or PROGRESS")
	}
	*option = true
	if p.take("=") || !p.seesAny(",", ")") {
		switch value := p.constant(); strings.ToLower(value.Text) {
		case "true", "on":
		case "false", "off":
			*option = false
		default:
			fail(value, Syntax, "true or false", "the option can't be %.64q", value.Text)
		}
	}
	return *option
}

// refuseOtherSubscriptions ends the parse at the clauses that Materialize has.
func (p *parser) refuseOtherSubscriptions() {
	switch t := p.next(); {
	case p.sees("as", "of"), p.sees("up", "to"):
		refuse(t, "a time in SUBSCRIBE", "none: a subscription begins with the present rows, and runs until it is cancelled")
	case p.sees("envelope"), p.sees("within", "timestamp"):
		refuse(t, strings.ToUpper(t.text), "no such clause: the rows are always upserts and deletes, by the view's key")
	}
}
