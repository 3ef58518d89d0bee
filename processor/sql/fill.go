package sql

// Fill returns the tree of an expression that the program itself has written, with args in place of $1, $2 and so on. All its own parts
// have the place of at. Parameters beyond args stay. It panics if the text is no expression.
func Fill(at Node, text string, args ...Expr) Expr {
	p := &parser{tokens: scan(text)}
	for i := range p.tokens {
		p.tokens[i].Pos = at.Place()
	}
	e := p.expr()
	if p.next().kind != end {
		p.unexpected("an operator")
	}
	return Rewrite(e, func(e Expr) Expr {
		if param, ok := e.(*Param); ok && param.Number <= len(args) {
			return args[param.Number-1]
		}
		return nil
	})
}
