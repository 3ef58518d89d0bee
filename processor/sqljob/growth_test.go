package sqljob

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// eventsIn has a source v0 and the beginning of a result, in each dialect.
var eventsIn = map[string][2]string{
	"watershed": {"CREATE SOURCE v0 (a INT) WITH (format = 'json');", "CREATE MATERIALIZED VIEW v AS "},
	"flink":     {"CREATE TABLE v0 (a INT) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json');", "CREATE TABLE v WITH ('connector' = 'print') AS "},
}

// checkBounded fails if a text's translation allocates more than a node could spare. It may be accepted or refused.
func checkBounded(t *testing.T, text string) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := result{ctx: t.Context(), file: "x.sql", text: text, name: "v", beside: beside}.open()
	runtime.ReadMemStats(&after)
	if mib := (after.TotalAlloc - before.TotalAlloc) >> 20; mib > 64 {
		t.Errorf("%d MiB were allocated: %v", mib, err)
	}
}

func TestViewsThatDoubleAreBounded(t *testing.T) {
	for name, c := range map[string]struct{ view, last string }{
		"rows":        {"SELECT ROW(a, a) AS a FROM @", "SELECT a FROM v30"},
		"maps":        {"SELECT MAP[a, a] AS a FROM @", "SELECT a FROM v30"},
		"expressions": {"SELECT a + a AS a FROM @", "SELECT a FROM v30"},
		"arrivals":    {"SELECT 1 AS a FROM @ UNION ALL SELECT 1 FROM @", "SELECT NOW() AS n FROM v30"},
		"nullability": {"SELECT coalesce(a, a) AS a FROM @ GROUP BY a", "SELECT a FROM v30 UNION SELECT a FROM v0"},
	} {
		var views string
		for i := range 30 {
			views += fmt.Sprintf("CREATE VIEW v%d AS %s;", i+1, strings.ReplaceAll(c.view, "@", fmt.Sprint("v", i)))
		}
		for dialect, parts := range eventsIn {
			t.Run(name+"_"+dialect, func(t *testing.T) { checkBounded(t, parts[0]+views+parts[1]+c.last) })
		}
	}
}

func TestDefinitionsThatDoubleAreBounded(t *testing.T) {
	functions := "CREATE FUNCTION f0(x INT) RETURNS INT RETURN x;"
	columns := "c0 INT"
	for i := range 40 {
		functions += fmt.Sprintf("CREATE FUNCTION f%d(x INT) RETURNS INT RETURN f%d(x) + f%[2]d(x);", i+1, i)
		columns += fmt.Sprintf(", c%d AS c%d + c%[2]d", i+1, i)
	}
	for dialect, parts := range eventsIn {
		for name, text := range map[string]string{
			"functions": parts[0] + functions + parts[1] + "SELECT f40(a) AS a FROM v0",
			"columns":   strings.Replace(parts[0], "a INT", columns, 1) + parts[1] + "SELECT c40 FROM v0",
		} {
			t.Run(name+"_"+dialect, func(t *testing.T) { checkBounded(t, text) })
		}
	}
}

// impatient is a context that ends once it has been asked a number of times.
type impatient struct {
	context.Context
	left int
}

func (c *impatient) Err() error {
	c.left--
	if c.left < 0 {
		return context.Canceled
	}
	return nil
}

func TestATranslationEndsWithItsCaller(t *testing.T) {
	for dialect, parts := range eventsIn {
		text := parts[0] + parts[1] + "SELECT a FROM v0" + strings.Repeat(" UNION ALL SELECT a + 1 FROM v0", 10)
		ctx := &impatient{t.Context(), 15}
		_, err := OpenAt(ctx, Deployment{}, "x.sql", []byte(text), beside)
		if !errors.Is(err, context.Canceled) || ctx.left < -10 {
			t.Errorf("%s: %d more steps, and then %v", dialect, -ctx.left, err)
		}
	}
}
