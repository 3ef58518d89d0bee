package sql

import "strings"

// SetFunction describes one of PostgreSQL's set-returning functions, other than unnest, as UNNEST of an array that has its rows.
type SetFunction struct {
	Arguments int      // 0 leaves their number to the function of Array
	Array     string   // an expression of the arguments
	Columns   []string // nil for one column, which is named after the relation
	Gives     string   // the type of the last column; "" for that of the first argument
	// OfJSON is the array with JSON in place of the texts, from which a script's engine makes them in its own way.
	OfJSON string
}

// setFunctions has them by name. Those of json are also those of jsonb.
var setFunctions = map[string]SetFunction{
	"json_array_elements":      {1, "json_items($1)", []string{"value"}, "jsonb", ""},
	"json_array_elements_text": {1, "json_items_text($1)", []string{"value"}, "text", "json_items($1)"},
	"json_each":                {1, "json_entries($1)", []string{"key", "value"}, "jsonb", ""},
	"json_each_text":           {1, "json_entries_text($1)", []string{"key", "value"}, "text", "json_entries($1)"},
	"json_object_keys":         {1, "json_names($1)", nil, "text", ""},
	"json_to_record":           {1, "ARRAY[$1]", nil, "jsonb", ""},
	"json_to_recordset":        {1, "json_items($1)", nil, "jsonb", ""},
	"jsonb_path_query":         {2, "json_path_items($1, $2)", nil, "jsonb", ""},
	"regexp_matches":           {0, "regexp_groups()", nil, "array", ""},
	"generate_series":          {0, "series_array()", nil, "", ""},
	"generate_subscripts":      {2, "series_array(1, array_length($1, $2))", nil, "int", ""},
	"string_to_table":          {2, "string_to_array($1, $2)::text[]", nil, "text", ""},
	"regexp_split_to_table":    {2, "regexp_split_to_array($1, $2)", nil, "text", ""},
}

// SetFunctionOf returns the function of a name. Its Array is "" if there is none.
func SetFunctionOf(name string) SetFunction {
	if f, ok := setFunctions[name]; ok {
		return f
	}
	return setFunctions[strings.Replace(name, "jsonb", "json", 1)]
}

// IsSetFunction reports whether an expression is a call of one.
func IsSetFunction(e Expr) bool {
	c, ok := e.(*Call)
	return ok && c != nil && SetFunctionOf(c.Name).Array != "" && !c.Declared
}

// MakesRecords reports whether a call, which may be nil, is one of those whose columns the query declares.
func MakesRecords(c *Call) bool { return IsSetFunction(c) && strings.Contains(c.Name, "_to_record") }

// Check fails for a call that does not fit the function.
func (f SetFunction) Check(c *Call) error {
	if len(c.Args) == 0 || (f.Arguments > 0 && len(c.Args) != f.Arguments) || c.Distinct || c.OrderBy != nil || c.Filter != nil || c.Over != nil {
		return Errorf(c, UnknownFunction, "a call as in docs/reference/fields.md#unnest", "function %s does not exist for these arguments", c.Name)
	}
	return nil
}

// ArrayOf returns the array that has the function's rows for some arguments.
func (f SetFunction) ArrayOf(at Node, args []Expr) Expr {
	array := Fill(at, f.Array, args...)
	if f.Arguments == 0 {
		array.(*Call).Args = args
	}
	return array
}

// FieldOfRecord returns a column that a query declares for a function that makes records, as an expression of the record's JSON.
func FieldOfRecord(object Expr, name Name, t Type) Expr {
	field := &Literal{Pos: name.Pos, Kind: String, Text: name.Text}
	if strings.HasPrefix(t.Name, "json") {
		return Fill(name, "nullif($1 -> $2, 'null'::jsonb)", object, field)
	}
	return &Cast{Pos: name.Pos, X: Fill(name, "$1 ->> $2", object, field), To: t}
}

// NoRecordColumns returns the error for such a function without them.
func NoRecordColumns(c *Call) *Error {
	return Errorf(c, Syntax, "AS r (id INT, name TEXT) after it", "a column definition list is required for %s", c.Name)
}
