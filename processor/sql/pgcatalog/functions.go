package pgcatalog

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

// Function is a function that queries of the catalog need, and jobs lack.
type Function struct {
	Takes    []sqltype.Type // the zero Type stands for any
	Optional int            // the last arguments that a call may leave out
	Nulls    bool           // arguments after the first may be null. Otherwise a null makes the result null
	Prints   bool           // its arguments are cast to text
	Gives    sqltype.Type
	Call     func(c *Catalog, args []crdt.Value) (crdt.Value, error)
}

func takes(types ...sqltype.Type) []sqltype.Type { return types }

// pure returns a function that can't fail.
func pure(takes []sqltype.Type, gives sqltype.Type, f func(args []crdt.Value) crdt.Value) Function {
	return Function{Takes: takes, Gives: gives, Call: func(_ *Catalog, args []crdt.Value) (crdt.Value, error) { return f(args), nil }}
}

// always returns a function that gives one value, whatever it is asked.
func always(v crdt.Value, t sqltype.Type) Function {
	f := pure(make([]sqltype.Type, 4), t, func([]crdt.Value) crdt.Value { return v })
	f.Optional = len(f.Takes)
	return f
}

func texts(all ...string) crdt.Value { return crdt.ListOf(lists.Map(all, crdt.Text)...) }

// Functions has them by their names.
var Functions = func() map[string]Function {
	array := sqltype.ArrayOf(text)
	all := map[string]Function{}
	for names, f := range map[string]Function{
		"to_regclass":     lookup(regclass),
		"to_regtype":      lookup(regtype),
		"to_regnamespace": lookup(regnamespace),
		"current_setting": {Takes: takes(text, boolean), Optional: 1, Gives: text, Call: setting},
		"format_type":     {Takes: takes(oid, integer), Nulls: true, Gives: text, Call: formatType},
		"obj_description": {Takes: takes(oid, text), Optional: 1, Gives: text, Call: description},
		"pg_get_viewdef":  {Takes: takes(regclass, sqltype.Type{}), Optional: 1, Gives: text, Call: viewDefinition},
		"job_definition":  {Takes: takes(text), Gives: text, Call: jobDefinition},
		"format":          {Takes: slices.Repeat(takes(text), 1+maxFormatted), Optional: maxFormatted, Nulls: true, Prints: true, Gives: text, Call: format},
		"quote_ident":     pure(takes(text), text, func(args []crdt.Value) crdt.Value { return crdt.Text(quote(args[0].Text())) }),
		"parse_ident":     pure(takes(text), array, func(args []crdt.Value) crdt.Value { return texts(namesIn(args[0].Text())...) }),
		"current_schemas": pure(takes(boolean), array, currentSchemas),
		"pg_size_pretty":  pure(takes(sqltype.Type{Kind: sqltype.Float}), text, prettySize),

		"has_table_privilege has_column_privilege has_any_column_privilege has_schema_privilege has_database_privilege has_type_privilege " +
			"has_function_privilege pg_has_role": {Takes: make([]sqltype.Type, 4), Optional: 2, Gives: boolean, Call: hasPrivilege},

		"pg_get_userbyid": always(crdt.Text(owner), text),
		"pg_encoding_to_char pg_client_encoding getdatabaseencoding": always(crdt.Text("UTF8"), text),
		"pg_my_temp_schema pg_backend_pid":                           always(crdt.Int(0), integer),
		"pg_relation_is_publishable pg_is_other_temp_schema":         always(crdt.Bool(false), boolean),

		"pg_table_is_visible pg_type_is_visible pg_function_is_visible pg_collation_is_visible": always(crdt.Bool(true), boolean),

		// No sizes are known.
		"pg_table_size pg_relation_size pg_total_relation_size pg_indexes_size pg_database_size pg_tablespace_size": always(crdt.Null(), integer),

		// These describe what Watershed has none of.
		"pg_partition_ancestors pg_partition_root": always(crdt.Null(), regclass),

		"pg_get_expr pg_get_constraintdef pg_get_indexdef pg_get_triggerdef pg_get_ruledef pg_get_partkeydef pg_get_serial_sequence " +
			"pg_get_functiondef pg_get_function_result pg_get_function_arguments pg_get_function_identity_arguments pg_get_function_sqlbody " +
			"pg_get_statisticsobjdef_columns pg_tablespace_location col_description shobj_description": always(crdt.Null(), text),
	} {
		for name := range strings.FieldsSeq(names) {
			all[name] = f
		}
	}
	return all
}()

// formatType ignores the modifier, which no column has.
func formatType(c *Catalog, args []crdt.Value) (crdt.Value, error) { return c.NameOf(regtype, args[0]) }

// setting is current_setting(name), or current_setting(name, missing_ok).
func setting(c *Catalog, args []crdt.Value) (crdt.Value, error) {
	name := args[0].Text()
	for known, value := range c.Settings {
		if strings.EqualFold(known, name) {
			return crdt.Text(value), nil
		}
	}
	if len(args) > 1 && args[1].Bool() {
		return crdt.Null(), nil
	}
	return crdt.Null(), sql.Errorf(sql.Pos{}, unknownObject, "", "there is no setting %q", strict.Shorten(name))
}

func description(c *Catalog, args []crdt.Value) (crdt.Value, error) {
	err := c.load()
	if r, ok := c.byOID[args[0].Int()]; ok {
		return crdt.Text(r.comment()), nil
	}
	return crdt.Null(), err
}

func viewDefinition(c *Catalog, args []crdt.Value) (crdt.Value, error) {
	err := c.load()
	return c.byOID[args[0].Int()].definition(), err
}

func jobDefinition(c *Catalog, args []crdt.Value) (crdt.Value, error) {
	file, err := c.Definition(args[0].Text())
	return crdt.Text(file), err
}

var reading = regexp.MustCompile(`(?i)\b(select|usage|connect|execute)\s*(,|$)`)

// hasPrivilege is true of reading. The catalog lists only what its caller may read.
func hasPrivilege(_ *Catalog, args []crdt.Value) (crdt.Value, error) {
	return crdt.Bool(reading.MatchString(args[len(args)-1].Text())), nil
}

func currentSchemas(args []crdt.Value) crdt.Value {
	if args[0].Bool() {
		return texts(system, Public)
	}
	return texts(Public)
}

func prettySize(args []crdt.Value) crdt.Value {
	size := args[0].Float()
	units := []string{"bytes", "kB", "MB", "GB", "TB", "PB"}
	for len(units) > 1 && math.Abs(math.Round(size)) >= 10<<10 {
		size /= 1 << 10
		units = units[1:]
	}
	return crdt.Text(fmt.Sprintf("%.0f %s", math.Round(size), units[0]))
}

func literal(v crdt.Value) string {
	if v.IsNull() {
		return "NULL"
	}
	return "'" + strings.ReplaceAll(v.Text(), "'", "''") + "'"
}

// maxFormatted bounds the values of format.
const maxFormatted = 15

var placeholder = regexp.MustCompile(`(?s)%.?`)

func format(_ *Catalog, args []crdt.Value) (_ crdt.Value, err error) {
	values := args[1:]
	s := placeholder.ReplaceAllStringFunc(args[0].Text(), func(p string) string {
		if p == "%%" {
			return "%"
		}
		if len(values) == 0 || (p != "%s" && p != "%I" && p != "%L") {
			err = sql.Errorf(sql.Pos{}, sql.WrongValue, "%s, %I or %L, and a value for each", "format can't fill %q", p)
			return ""
		}
		v := values[0]
		values = values[1:]
		switch p {
		case "%I":
			return quote(v.Text())
		case "%L":
			return literal(v)
		}
		return v.Text()
	})
	return crdt.Text(s), err
}
