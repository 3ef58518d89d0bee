package scalar

import (
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

// A function of SQL that takes the same arguments as a built-in of job files is declared in that one's row, in package expr.
// The tables of this package have only the functions whose arguments differ, or that are composed of others.

// builtins returns the functions that package expr declares.
func builtins() map[string]function {
	// These need more than a call with the same arguments, or have a type that depends on them.
	writers := map[string]writer{
		"abs":                  keepingType("abs"),
		"add96":                in96Bits,
		"array_among":          keepingType("among"),
		"array_compact":        keepingType("compact"),
		"array_distinct":       distinctItems,
		"array_flatten":        flatten,
		"array_position":       arraySearch,
		"array_remove":         arraySearch,
		"btrim":                trimming("trim"),
		"ceil":                 rounding("ceil"),
		"ceiling":              rounding("ceil"),
		"characters":           givingTexts("characters"),
		"coalesce":             oneOf,
		"concat":               concat,
		"date_format":          dateFormat,
		"decimal96":            in96Bits,
		"div":                  div,
		"divide":               divide,
		"divide96":             in96Bits,
		"floor":                rounding("floor"),
		"greatest":             oneOf,
		"if_defined":           keepingType("if_defined"),
		"json_keys":            givingTexts("json_keys"),
		"json_query":           jsonQuery,
		"json_strip_nulls":     func(_ *translator, _ *sql.Call, x []Expr) Expr { return Call("json_strip_nulls", jsonType, x...) },
		"least":                oneOf,
		"ltrim":                trimming("ltrim"),
		"multiply96":           in96Bits,
		"null_position":        nullPosition,
		"nullif_outside":       keepingType("within"),
		"read_date":            func(_ *translator, _ *sql.Call, x []Expr) Expr { return Call("read_date", dateType, x...) },
		"read_local_timestamp": readLocalTimestamp,
		"round":                round,
		"row":                  row,
		"rtrim":                trimming("rtrim"),
		"saturate":             toBits,
		"sign":                 sign,
		"sqrt96":               in96Bits,
		"str_to_map":           strToMap,
		"strpos":               strpos,
		"substr":               substr,
		"uncut":                uncut,
		"unix_millis":          func(_ *translator, _ *sql.Call, x []Expr) Expr { return ticks(x[0], dateType) },
		"wrap":                 toBits,
	}
	all := map[string]function{}
	for _, s := range expr.SQLFunctions() {
		f := function{usage: s.Usage, optional: s.Optional, write: writers[s.Name]}
		if s.Takes != nil {
			f.takes = lists.Map(s.Takes, kindOf)
		}
		if f.write == nil {
			f.write = as(s.Of, resultOf(s))
		}
		all[s.Name] = f
	}
	return all
}

// kindOf returns the Kind of a built-in's argument. Float stands for every number.
func kindOf(t expr.Type) Kind {
	switch t {
	case expr.Integer:
		return Int
	case expr.Moment:
		return Timestamptz
	}
	switch t &^ expr.Null {
	case expr.Bool:
		return Bool
	case expr.Number:
		return Float
	case expr.Text:
		return Text
	case expr.List:
		return List
	}
	return Any
}

// resultOf returns the Kind of a built-in's result.
func resultOf(s expr.Signature) Kind {
	if kind := kindOf(s.Gives); kind != Float || s.Numbers == expr.Floats {
		return kind
	}
	return Int
}
