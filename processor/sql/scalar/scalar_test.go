package scalar

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

type column struct {
	name string
	Type
	declared string // in PostgreSQL
}

var columns = []column{
	{"i", Type{Kind: Int}, "bigint"}, {"j", Type{Kind: Int}, "bigint"}, {"f", Type{Kind: Float}, "float8"}, {"g", Type{Kind: Float}, "float8"},
	{"d", Type{Kind: Decimal, Scale: 2}, "numeric(12,2)"}, {"e", Type{Kind: Decimal, Scale: 3}, "numeric(9,3)"},
	{"s", Type{Kind: Text}, `text COLLATE "C"`}, {"u", Type{Kind: Text}, `text COLLATE "C"`}, {"b", Type{Kind: Bool}, "bool"},
	{"t", Type{Kind: Timestamptz}, "timestamptz"}, {"w", Type{Kind: Timestamptz}, "timestamptz"}, {"m", Type{Kind: Timestamptz, Micros: true}, "timestamptz"},
	{"k", localType, "timestamp"}, {"p", jsonType, "jsonb"}, {"q", jsonType, "jsonb"},
	{"x", Type{Kind: Any}, ""}, {"l", Type{Kind: List}, ""},
}

func slotOf(name string) int {
	return slices.IndexFunc(columns, func(c column) bool { return c.name == name })
}

// scope knows the columns. A parameter has the type that is wanted, and is written as the column x.
func scope(e sql.Expr, want Type) (Expr, bool, error) {
	switch e := e.(type) {
	case *sql.Column:
		if i := slotOf(e.Path[0].Text); i >= 0 {
			return Field(columns[i].Type, columns[i].name), true, nil
		}
	case *sql.Param:
		return Field(want, "x"), true, nil
	}
	return Expr{}, false, nil
}

func translate(text string) (Expr, error) {
	e, err := sql.ParseExpr(text)
	if err != nil {
		return Expr{}, err
	}
	return Translate(e, Type{}, scope)
}

// compile reads a translation as a job does.
func compile(text string) (*expr.Program, error) {
	types := map[Kind]expr.Type{Bool: expr.Bool, Int: expr.Number, Float: expr.Number, Decimal: expr.Number, Text: expr.Text, Timestamptz: expr.Text, List: expr.List, Any: expr.Any}
	numbers := map[Kind]expr.Numbers{Int: expr.Integers, Float: expr.Floats, Decimal: expr.Decimals}
	fields := expr.Scope{Field: func(path []string) (expr.Binding, string) {
		i := slotOf(path[0])
		c := columns[i]
		return expr.Binding{Slot: i, Type: types[c.Base()] | expr.Null, Numbers: numbers[c.Base()], Scale: c.Scale, Time: c.IsTime()}, ""
	}}
	k := expr.Checker{IsAggregate: func(string) bool { return false },
		SQLNulls: true, SQLNumbers: true}
	parsed, problem := k.Parse(text, "it")
	if problem != nil {
		return nil, errors.New(problem.What)
	}
	p, problems := k.Check(parsed, expr.Use{Where: "it", Scope: fields, Want: expr.Any | expr.List})
	if problems != nil {
		return nil, errors.New(problems[0].What)
	}
	return p, nil
}

func describe(t Type) string {
	if t.Kind == Decimal {
		return fmt.Sprintf("numeric, scale %d", t.Scale)
	}
	return t.String()
}

func TestTranslationsStayAsTheyAre(t *testing.T) {
	datadriven.RunTest(t, "testdata/translations", func(t *testing.T, d *datadriven.TestData) string {
		var out strings.Builder
		for line := range strings.SplitSeq(d.Input, "\n") {
			fmt.Fprintf(&out, "%s\n  %s\n", line, translationOf(t, line, d.Cmd == "aggregates"))
		}
		return out.String()
	})
}

// translationOf returns what is written for an expression or an aggregate, with its type; or why it is refused.
func translationOf(t *testing.T, text string, aggregate bool) string {
	e, err := sql.ParseExpr(text)
	if err != nil {
		return err.Error()
	}
	x, err := Translate(e, Type{}, scope)
	parts := []Expr{x}
	written := x.String()
	if aggregate {
		var a Aggregate
		a, err = TranslateAggregate(e.(*sql.Call), scope)
		x = a.Call()
		written = strings.TrimSuffix(x.String()+" where "+a.Where.String(), " where ")
		parts = a.Args
	}
	if err != nil {
		return err.Error()
	}
	for _, part := range parts {
		if _, err := compile(part.String()); err != nil {
			t.Errorf("%s: a job refuses %s: %v", text, part.String(), err)
		}
	}
	return written + "  -- " + describe(x.Type)
}

func TestAnExpressionThatRepeatsItsOperandsIsRefusedBeforeItGrows(t *testing.T) {
	for _, around := range []string{"(%s BETWEEN 1 AND 2)::int", "CASE %s WHEN 1 THEN 1 WHEN 2 THEN 2 END", "(%s > 0)::int", "extract(second FROM to_timestamp(%s))"} {
		text := "i"
		for range 25 {
			text = fmt.Sprintf(around, text)
		}
		_, err := translate(text)
		if e, ok := errors.AsType[*sql.Error](err); !ok || e.Code != sql.TooComplex {
			t.Errorf("%s: %v", around, err)
		}
	}
}

func expectRefused(t *testing.T, texts ...string) {
	t.Helper()
	for _, text := range texts {
		x, err := translate(text)
		if e, ok := errors.AsType[*sql.Error](err); !ok || e.Code != sql.Unsupported {
			t.Errorf("%s becomes %s, %v", text, x.String(), err)
		}
	}
}

func TestARowIsNotComparedAsOneValue(t *testing.T) {
	expectRefused(t, "(t, i) = ('2026-01-01', 1)", "(i, j) <> (1, 2)", "(i, s) NOT IN ((1, 'a'), (2, 'b'))", "(i, j) IS NOT NULL", "(i, j) IS DISTINCT FROM ($1, $2)")
}

func TestACastThatWouldRoundATimeOfDayIsRefused(t *testing.T) {
	expectRefused(t, "t::time(0)", "CAST(s AS TIME(2))")
}

func TestAConstantBesideALocalTimeIsLocal(t *testing.T) {
	x, err := translate("greatest(t AT TIME ZONE 'Asia/Tokyo', '2026-01-01') AT TIME ZONE 'Asia/Tokyo'")
	if !strings.HasPrefix(x.String(), "from_zone(") {
		t.Errorf("it becomes %s, %v", x.String(), err)
	}
}

func TestALongListOfConstantsIsWithinTheBounds(t *testing.T) {
	x, err := translate("i NOT IN (" + strings.Repeat("12345, -1, ", 5000) + "0) OR s IN (" + strings.Repeat("'abc', ", 5000) + "'')")
	if err == nil {
		_, err = compile(x.String())
	}
	if err != nil {
		t.Error(err)
	}
}

func TestAFieldIsQuotedWhereItMustBe(t *testing.T) {
	for want, path := range map[string][]string{
		"a.b": {"a", "b"}, `$["net amount"].x`: {"net amount", "x"}, `$["null"]["in"]`: {"null", "in"}, "$timestamp": {"$timestamp"}, `$["é\""]`: {`é"`},
	} {
		var read []string
		k := expr.Checker{}
		parsed, _ := k.Parse(Field(Type{}, path...).String(), "it")
		k.Check(parsed, expr.Use{Want: expr.Any, Scope: expr.Scope{Field: func(p []string) (expr.Binding, string) { read = p; return expr.Binding{}, "" }}})
		if got := Field(Type{}, path...).String(); got != want || !slices.Equal(read, path) {
			t.Errorf("%q is written %s, want %s, and read as %q", path, got, want, read)
		}
	}
}

func TestEachPartKnowsItsPlaceInTheSQL(t *testing.T) {
	const text = "CASE WHEN s = 'é' THEN 10 / i ELSE CAST(u AS BIGINT) % j END"
	x, err := translate(text)
	if err != nil {
		t.Fatal(err)
	}
	for printed, written := range map[string]string{"div(": "/ i", "trim(": "CAST(", "% j": "% j", "i)": "i ELSE", "?": "CASE"} {
		before, _, _ := strings.Cut(x.String(), printed)
		at := x.Origin(len([]rune(before)))
		if found := string([]rune(text)[at.Character-1:]); !strings.HasPrefix(found, written) {
			t.Errorf("%s of %s comes from %q", printed, x, found)
		}
	}
}
