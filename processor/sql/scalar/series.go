package scalar

import (
	"regexp"

	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
)

// seriesFunctions give the rows of PostgreSQL's set-returning functions as arrays, which UNNEST takes apart.
var seriesFunctions = map[string]function{
	"series_array":          {"generate_series(1, 10), or two times and an interval", nil, 0, seriesArray},
	"json_entries":          {"json_entries(s)", []Kind{Text}, 0, jsonEntries},
	"json_entries_text":     {"json_entries_text(s)", []Kind{Text}, 0, jsonEntriesText},
	"json_names":            {"json_names(s)", []Kind{Text}, 0, jsonNames},
	"regexp_split_to_array": {"regexp_split_to_array(s, 'pattern')", []Kind{Text, Text}, 0, regexpSplit},
}

func seriesArray(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) != 2 && len(c.Args) != 3 {
		return t.fail(c, sql.UnknownFunction, functions[c.Name].usage, "function generate_series with %d arguments does not exist", len(c.Args))
	}
	step := sql.Fill(c, "1")
	if len(c.Args) == 3 {
		step = c.Args[2]
	}
	if stride, ok := sql.AsInterval(step); ok {
		return t.timeSeries(c, stride)
	}
	var args []Expr
	for _, e := range []sql.Expr{c.Args[0], c.Args[1], step} {
		x := t.expr(e, Type{Kind: Int})
		if x.Type.Kind != Int && !x.Equal(Null) {
			return t.fail(e, sql.WrongType, "integers, or two times and a constant interval", "generate_series of %s is not supported", x.Type)
		}
		args = append(args, x)
	}
	return Call("series", sqltype.ArrayOf(Type{Kind: Int, Narrow: args[0].Type.Narrow && args[1].Type.Narrow}), args...)
}

// timeSeries gives instants for dates, as PostgreSQL does.
func (t *translator) timeSeries(c *sql.Call, stride *sql.Interval) Expr {
	bounds, typ := t.either(c.Args[:2], Type{Kind: Timestamptz}, "generate_series")
	if !typ.IsTime() {
		return t.fail(c, sql.WrongType, sql.CastOrOther, "the bounds of generate_series with an interval must be times, not %s", typ)
	}
	element := Type{Kind: timestampKind(typ.Kind == sqltype.Timestamp), Micros: typ.Micros}
	fine := Type{Kind: Timestamptz, Micros: true}
	return Call("series", sqltype.ArrayOf(element), ticks(bounds[0], fine), ticks(bounds[1], fine), Row(Whole(stride.Months), Whole(stride.Millis)))
}

func entriesOf(value Type) Type {
	return sqltype.ArrayOf(sqltype.ListOf(PairForm, Type{Kind: Text}, value))
}

func jsonEntries(_ *translator, _ *sql.Call, args []Expr) Expr {
	return Call("json_entries", entriesOf(partOf(args[0].Type)), args[0], False)
}

func jsonEntriesText(_ *translator, _ *sql.Call, args []Expr) Expr {
	return Call("json_entries", entriesOf(Type{Kind: Text}), printedJSON(args[0]), True)
}

func jsonNames(t *translator, c *sql.Call, args []Expr) Expr {
	return Call("pluck", sqltype.ArrayOf(Type{Kind: Text}), jsonEntries(t, c, args), Whole(0))
}

// regexpSplit puts a noncharacter in place of each match, and splits there.
func regexpSplit(t *translator, c *sql.Call, args []Expr) Expr {
	if empty, _ := regexp.MatchString(t.constant(c.Args[1], "a pattern"), ""); empty { // regexp_replace reports an invalid one
		return t.fail(c.Args[1], sql.Unsupported, "+ in place of *; or characters(s)", "a separator that may be empty is not supported")
	}
	const split = "CASE WHEN $1 = '' THEN ARRAY[''] ELSE string_to_array(regexp_replace($1, $2, '\ufdd0', 'g'), '\ufdd0')::text[] END"
	return t.formula(c, split, args...)
}
