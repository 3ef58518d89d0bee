package sql

// jsonValue reads the arguments of JSON_VALUE. Its defaults become two more, and RETURNING a cast around it.
func (p *parser) jsonValue(c *Call) Expr {
	c.Args = list(p, p.expr)
	var result Expr = c
	if p.take("returning") {
		result = &Cast{Pos: c.Pos, X: c, To: p.typeName(), Try: true}
	}
	if p.seesAny("null", "default", "error") {
		c.Args = append(c.Args, p.jsonDefaults()...)
	}
	p.expect(")")
	return result
}

// jsonDefaults reads what stands before ON EMPTY and ON ERROR.
func (p *parser) jsonDefaults() []Expr {
	null := &Literal{Pos: p.next().Pos}
	defaults := []Expr{null, null}
	for p.seesAny("null", "default", "error") {
		var value Expr = null
		switch t := p.advance(); t.text {
		case "default":
			value = p.expr()
		case "error":
			refuse(t, "ERROR in JSON_VALUE", "NULL, or DEFAULT and a value")
		}
		if p.take("on", "empty") {
			defaults[0] = value
		} else {
			p.expect("on", "error")
			defaults[1] = value
		}
	}
	return defaults
}

// jsonMembers reads the arguments of JSON_OBJECT, as names and values in turn.
func (p *parser) jsonMembers(c *Call) {
	for more := true; more; more = p.take(",") {
		if p.peek(1).kind == text {
			p.take("key")
		}
		c.Args = append(c.Args, p.expr())
		if p.take("value") || p.take(":") {
			c.Args = append(c.Args, p.expr())
		}
	}
	p.take("null", "on", "null")
}

// isJSON reads what follows IS JSON.
func (p *parser) isJSON(at Pos, x Expr) Expr {
	kind := "value"
	if p.seesAny("value", "object", "array", "scalar") {
		kind = p.advance().text
	}
	return &Call{Pos: at, Name: "is_json", Args: []Expr{x, &Literal{at, String, kind}}}
}
