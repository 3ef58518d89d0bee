package scalar

import (
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
)

// An INET is the text that PostgreSQL prints. Unlike the other textual types, it does not sort as that text does.

var inetType = sqltype.Of(sqltype.Inet)

var inetFunctions = map[string]function{
	"host":        {"host(inet)", nil, 0, ofInet("split_part($1, '/', 1)")},
	"family":      {"family(inet)", nil, 0, ofInet("CASE strpos($1, ':') > 0 WHEN true THEN 6 WHEN false THEN 4 END")},
	"masklen":     {"masklen(inet)", nil, 0, masklen},
	"network":     {"network(inet)", nil, 0, network},
	"set_masklen": {"set_masklen(inet, bits)", nil, 0, abbreviates(2, "(host($1) || '/' || $2::int)::inet")},
}

// address translates what must be an INET.
func (t *translator) address(e sql.Expr, what string) Expr {
	x := t.expr(e, inetType)
	if x.Type.Kind != sqltype.Inet && !x.Equal(Null) {
		return t.fail(e, sql.WrongType, "a cast such as ip::inet", "%s must be inet, not %s", what, x.Type)
	}
	return x
}

// onlyAddress translates the argument of a function that takes one INET.
func (t *translator) onlyAddress(c *sql.Call) Expr {
	if len(c.Args) != 1 {
		return t.misuse(c)
	}
	return t.address(c.Args[0], "the argument of "+c.Name)
}

// ofInet writes such a function as an expression of the address's text.
func ofInet(text string) writer {
	return func(t *translator, c *sql.Call, _ []Expr) Expr {
		return t.formula(c, text, t.onlyAddress(c).As(Type{Kind: Text}))
	}
}

func masklen(t *translator, c *sql.Call, _ []Expr) Expr {
	return t.formula(c, "length($1) - 1", networkBits(t.onlyAddress(c)))
}

func network(t *translator, c *sql.Call, _ []Expr) Expr {
	return Call("inet_network", inetType, t.onlyAddress(c))
}

// networkBits returns a text that begins with those of all networks that contain an address.
func networkBits(x Expr) Expr { return Call("inet_bits", Type{Kind: Text}, x) }

// inetOrder returns a text that sorts as an address does: by its network, and then by its host.
func inetOrder(x Expr) Expr {
	text := Type{Kind: Text}
	host := Call("extract", text, x, Quoted("^([^/]*)"))
	return Infix(Infix(networkBits(x), "+", Quoted(" "), text), "+", networkBits(host), text)
}

var subnetTests = map[string]string{
	"<<=": "starts_with($1, $2)", "<<": "starts_with($1, $2) AND $1 <> $2",
	">>=": "starts_with($2, $1)", ">>": "starts_with($2, $1) AND $1 <> $2",
	"&&": "starts_with($1, $2) OR starts_with($2, $1)",
}

// subnet translates the operators that ask whether one network contains another.
func (t *translator) subnet(e *sql.Binary) Expr {
	x, y := t.address(e.X, "the left of "+e.Op), t.address(e.Y, "the right of "+e.Op)
	return t.formula(e, subnetTests[e.Op], networkBits(x), networkBits(y))
}
