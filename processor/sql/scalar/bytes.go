package scalar

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

var bytesType = Type{Kind: sqltype.Bytes}

var bytesFunctions = map[string]function{
	"encode":       {"encode(bytes, 'hex')", nil, 0, encode},
	"decode":       {"decode(s, 'hex')", []Kind{Text, Text}, 0, decode},
	"convert_from": {"convert_from(bytes, 'UTF8')", nil, 0, convertFrom},
	"convert_to":   {"convert_to(s, 'UTF8')", []Kind{Text, Text}, 0, convertTo},
	"digest":       {"digest(s, 'sha256')", []Kind{Any, Text}, 0, digest},
}

var hashNames = []string{"md5", "sha1", "sha224", "sha256", "sha384", "sha512"}

// ofBytes translates a call of a function of one text whose argument is bytes. It reports whether the function takes those too.
func (t *translator) ofBytes(c *sql.Call, x Expr) (Expr, bool) {
	switch {
	case c.Name == "length", c.Name == "octet_length":
		return t.formula(c, "(length($1) - 2) / 2", x.As(Type{Kind: Text})), true
	case c.Name == "bit_length":
		return t.formula(c, "8 * length($1)", x), true
	case c.Name == "md5":
		return t.formula(c, "encode(digest($1, 'md5'), 'hex')", x), true
	case slices.Contains(hashNames, c.Name):
		return Call("digest_bytes", bytesType, x, Quoted(c.Name)), true
	}
	return Null, false
}

// bytes translates the first argument of a call. The hash of a text stands for its bytes, which is what PostgreSQL's functions give.
func (t *translator) bytes(c *sql.Call) Expr {
	x := t.expr(c.Args[0], bytesType)
	hash, isCall := c.Args[0].(*sql.Call)
	switch {
	case x.Type.Kind == sqltype.Bytes, x.Equal(Null):
		return x
	case isCall && hash.Name != "md5" && slices.Contains(hashNames, hash.Name):
		return Infix(Quoted(expr.BytesPrefix), "+", x, bytesType)
	}
	return t.fail(c.Args[0], sql.WrongType, "convert_to(s, 'UTF8')", "argument 1 of %s must be bytea, not %s", c.Name, x.Type)
}

// oneNamed translates the second argument of a call, which is one of some names in any letter case.
func (t *translator) oneNamed(c *sql.Call, what string, names ...string) Expr {
	written := t.constant(c.Args[1], "the name of "+what)
	name := strings.ToLower(strings.ReplaceAll(written, "-", ""))
	if !slices.Contains(names, name) {
		return t.fail(c.Args[1], sql.Unsupported, strings.Join(names, ", "), "'%s' is not supported as %s", strict.Shorten(written), what)
	}
	return Quoted(name)
}

func (t *translator) byteFormat(c *sql.Call) Expr {
	return t.oneNamed(c, "a format", "base64", "escape", "hex")
}

func (t *translator) encoding(c *sql.Call) Expr { return t.oneNamed(c, "an encoding", "utf8") }

func encode(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) != 2 {
		return t.misuse(c)
	}
	return Call("encode_bytes", Type{Kind: Text}, t.bytes(c), t.byteFormat(c))
}

func decode(t *translator, c *sql.Call, args []Expr) Expr {
	return Call("decode_bytes", bytesType, args[0], t.byteFormat(c))
}

func convertFrom(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) != 2 {
		return t.misuse(c)
	}
	return Call("encode_bytes", Type{Kind: Text}, t.bytes(c), t.encoding(c))
}

func convertTo(t *translator, c *sql.Call, args []Expr) Expr {
	return Call("decode_bytes", bytesType, args[0], t.encoding(c))
}

// digest is that of pgcrypto.
func digest(t *translator, c *sql.Call, args []Expr) Expr {
	x := args[0]
	if x.Type.Kind != sqltype.Bytes {
		x = t.formula(c, "convert_to($1, 'UTF8')", x)
	}
	return Call("digest_bytes", bytesType, x, t.oneNamed(c, "a hash", hashNames...))
}

// joinedBytes translates || with bytes on one side, and bytes or a constant on the other. It reports whether e is that.
func (t *translator) joinedBytes(e *sql.Binary, x, y Expr) (Expr, bool) {
	if x.Type.Kind == sqltype.Bytes && isUntyped(e.Y) {
		y = t.expr(e.Y, bytesType).As(bytesType)
	}
	if y.Type.Kind == sqltype.Bytes && isUntyped(e.X) {
		x = t.expr(e.X, bytesType).As(bytesType)
	}
	if x.Type.Kind != sqltype.Bytes || y.Type.Kind != sqltype.Bytes {
		return Null, false
	}
	return Infix(x, "+", Call("substring", Type{Kind: Text}, y, Whole(int64(len(expr.BytesPrefix)))), bytesType), true
}
