package sql

// Parse reads the statements of a text. An error is an *Error.
func Parse(text string) ([]Statement, error) {
	return nil, Errorf(Pos{1, 1, 1}, Unsupported, "", "SQL is not read yet")
}

// ParseExpr reads one expression. An error is an *Error.
func ParseExpr(text string) (Expr, error) {
	return nil, Errorf(Pos{1, 1, 1}, Unsupported, "", "SQL is not read yet")
}

// Equal reports whether two expressions are the same but for their places.
func Equal(a, b Expr) bool { return false }

// Walk calls visit with e and all its parts, except those of a node for which it returns false.
func Walk(e Expr, visit func(Expr) bool) {}
