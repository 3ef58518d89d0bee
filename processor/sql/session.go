package sql

import "strings"

// verbs has the Verb of each word that begins a Control.
var verbs = map[string]string{"begin": "BEGIN", "start": "BEGIN", "commit": "COMMIT", "end": "COMMIT", "rollback": "ROLLBACK",
	"abort": "ROLLBACK", "deallocate": "DEALLOCATE", "discard": "DISCARD", "savepoint": "SAVEPOINT", "release": "RELEASE"}

func (p *parser) control() *Control {
	t := p.advance()
	c := &Control{Pos: t.Pos, Verb: verbs[t.text]}
	switch c.Verb {
	case "DEALLOCATE":
		if p.take("prepare"); !p.take("all") {
			c.Name = p.name("the name of a prepared statement, or ALL").Text
		}
		return c
	case "DISCARD":
		if p.seesAny("plans", "sequences", "temp", "temporary") {
			c.Name = strings.TrimSuffix(p.advance().text, "orary")
		} else {
			p.take("all")
		}
		return c
	case "SAVEPOINT", "RELEASE":
	default:
		if p.skipModes(); c.Verb != "ROLLBACK" || !p.take("to") {
			return c
		}
		c.Verb = "ROLLBACK TO"
	}
	p.take("savepoint")
	c.Name = p.name("the name of a savepoint").Text
	return c
}

var modes = strings.Fields(`work transaction isolation level serializable repeatable read committed uncommitted only write not deferrable ,`)

// skipModes moves past what qualifies a transaction. Reads have no isolation, so it changes nothing.
func (p *parser) skipModes() {
	for p.seesAny(modes...) {
		p.advance()
	}
}

func (p *parser) set(at Pos) *Set {
	s := &Set{Pos: at}
	if !p.sees("session", "authorization") && p.seesAny("session", "local") {
		s.Local = p.advance().is("local")
	}
	if p.take("characteristics", "as") || p.sees("transaction") {
		p.skipModes()
		return s
	}
	s.Name = p.setting()
	if !p.take("to") && !p.take("=") && s.Name != "timezone" && s.Name != "client_encoding" {
		p.unexpected("= or TO")
	}
	if !p.take("default") {
		s.Values = list(p, func() string { return p.constant().Text })
	}
	return s
}

// setting reads the name of a setting.
func (p *parser) setting() string {
	switch {
	case p.take("time", "zone"):
		return "timezone"
	case p.take("names"):
		return "client_encoding"
	case p.take("transaction", "isolation", "level"):
		return "transaction_isolation"
	case p.take("session", "authorization"):
		return "session_authorization"
	}
	return strings.ToLower(strings.Join(p.optionPath("the name of a setting"), "."))
}

// optionPath reads names joined by dots, or a text that holds them, as Flink writes it.
func (p *parser) optionPath(what string) []string {
	if p.next().kind == text {
		return strings.Split(p.advance().text, ".")
	}
	path := []string{p.label(what).Written}
	for p.take(".") {
		path = append(path, p.label(what).Written)
	}
	return path
}

// constant reads the value of an option or a setting.
func (p *parser) constant() *Literal {
	t := p.next()
	switch {
	case p.seesAny("true", "false"):
		return &Literal{t.Pos, Bool, p.advance().text}
	case t.kind == number:
		return &Literal{t.Pos, Number, p.advance().text}
	case p.peek(1).kind == number && p.take("-"):
		return &Literal{t.Pos, Number, "-" + p.advance().text}
	case t.kind == text:
		return &Literal{t.Pos, String, p.advance().text}
	}
	return &Literal{t.Pos, String, p.label("a value such as 'text', 5 or true").Written}
}
