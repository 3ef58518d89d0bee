package transpile_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// scripts has the file around a query in each dialect.
var scripts = map[string]string{
	"flink":  "CREATE TABLE r (" + declarations() + ") WITH ('connector' = 'kafka', 'topic' = 'r', 'format' = 'json');\n",
	"native": "CREATE SOURCE r (" + inPostgres.Replace(declarations()) + ") WITH (format = 'json'); CREATE MATERIALIZED VIEW v AS\n",
	"risingwave": "CREATE SOURCE r (" + inPostgres.Replace(declarations()) + ") WITH (connector = 'kafka', topic = 'r') FORMAT PLAIN ENCODE JSON; " +
		"CREATE MATERIALIZED VIEW v AS\n",
}

var inPostgres = strings.NewReplacer("STRING", "VARCHAR", "FLOAT", "REAL", "DECIMAL(8, 2)", "NUMERIC", "_LTZ(3)", "TZ", "(3)", "", "(6)", "")

// Each line of a case is a query of r.
func TestQueriesGiveTheirRowsOrAreRefused(t *testing.T) {
	file := writeRecords(t)
	datadriven.RunTest(t, "testdata/queries", func(t *testing.T, d *datadriven.TestData) string {
		var out strings.Builder
		for query := range strings.SplitSeq(d.Input, "\n") {
			rows, err := run(t, scripts[d.Cmd]+query, file)
			if err != nil {
				fmt.Fprintln(&out, err)
				continue
			}
			printed := lists.Map(rows, func(row map[string]any) string {
				for _, name := range []string{"key", "row", "window_start", "window_end"} {
					delete(row, name)
				}
				b, err := json.Marshal(row)
				must(t, err)
				return string(b)
			})
			slices.Sort(printed)
			fmt.Fprintln(&out, printed)
		}
		return out.String()
	})
}

// rewrite rewrites an expression over the columns of r.
func rewrite(r transpile.Rewriter, text string) (transpile.Typed, error) {
	e, err := sql.ParseExpr(text)
	if err != nil {
		return transpile.Typed{}, err
	}
	return r.Rewrite(e, func(e sql.Expr) (transpile.Typed, bool, error) {
		if name, ok := e.(*sql.Column); ok {
			if c, ok := lists.Find(columns, func(c column) bool { return c.name == name.Path[0].Text }); ok {
				return transpile.Typed{Expr: e, Type: typeNamed(c.typ)}, true, nil
			}
		}
		return transpile.Typed{}, false, nil
	})
}

func typeNamed(name string) transpile.Type {
	return transpile.Flink.TypeOf(sql.Fill(sql.Pos{}, "x::"+name).(*sql.Cast).To)
}

func TestRulesThatRepeatTheirOperandsAreRefusedBeforeTheyGrow(t *testing.T) {
	_, err := rewrite(transpile.Rewriter{Engine: transpile.Flink}, strings.Repeat("GREATEST(", 60)+"i"+strings.Repeat(", j)", 60))
	if e, ok := errors.AsType[*sql.Error](err); !ok || e.Code != sql.TooComplex {
		t.Error(err)
	}
}

// The seeds are all forms, with leaves of any type.
func FuzzAnExpressionIsRewrittenOrRefused(f *testing.F) {
	for _, leaf := range []string{"NULL", "nobody", "'x'", "w", "ARRAY[a]", "INTERVAL '1' DAY"} {
		for _, typ := range []byte("IFEDSBATG") {
			f.Add(hole.ReplaceAllString(strings.Join(slices.Concat(lists.Map(formsOf(typ), variants)...), "\n"), leaf))
		}
	}
	anything := func(e sql.Expr, _ sqltype.Type) (scalar.Expr, bool, error) {
		_, ok := e.(*sql.Column)
		return scalar.Field(sqltype.Type{Kind: sqltype.Any}, "x"), ok, nil
	}
	f.Fuzz(func(t *testing.T, lines string) {
		for text := range strings.Lines(lines) {
			for _, r := range []transpile.Rewriter{{Engine: transpile.Flink, Zone: "GMT+8"}, {Engine: transpile.RisingWave}} {
				x, err := rewrite(r, text)
				if err == nil {
					_, err = scalar.Translate(x.Expr, sqltype.Type{}, anything)
				}
				if e, ok := errors.AsType[*sql.Error](err); err != nil && (!ok || e.Line == 0) {
					t.Errorf("%s: %v has no place", text, err)
				}
			}
		}
	})
}
