package query

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/sql"
)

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

func errorOfQuery(ctx context.Context, text string) error {
	statements, err := sql.Parse(text)
	if err != nil {
		return err
	}
	q, err := Prepare(ctx, relations{}, statements[0].(*sql.Select), nil)
	if err != nil {
		return err
	}
	for _, err := range q.Rows(ctx, Session{}, nil) {
		return err
	}
	return nil
}

func TestALongSearchEndsWithItsQuery(t *testing.T) {
	for _, search := range []string{"length(regexp_replace(TEXT, 'a*b|a', '', 'g'))", "TEXT ~ '[bc]'", "TEXT LIKE '%ab'"} {
		text := "SELECT " + strings.Replace(search, "TEXT", "lpad('', 1000000, 'a')", 1)
		if err := errorOfQuery(&impatient{t.Context(), 100}, text); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestAListCountsAtEachUse(t *testing.T) {
	text := "SELECT 'a' IN (" + strings.Repeat("'"+strings.Repeat("x", 4000)+"', ", 100) + "'') GROUP BY 1"
	if err := errorOfQuery(t.Context(), text); err != nil {
		t.Fatal(err)
	}
	err := errorOfQuery(t.Context(), text+strings.Repeat(", 1", 100))
	if e, ok := errors.AsType[*sql.Error](err); !ok || e.Code != sql.TooComplex {
		t.Errorf("a hundred uses: %v", err)
	}
}

func TestAnOperandCountsEachTimeThatItIsTranslated(t *testing.T) {
	doubled := strings.Repeat("(", 28) + "b" + strings.Repeat(", b) IN ((b, b), (b, b))", 28)
	statements, err := sql.Parse("SELECT " + doubled + " FROM (SELECT true AS b) t GROUP BY b, NOT b")
	if err != nil {
		t.Fatal(err)
	}
	q := newQuery(nil, statements[0].(*sql.Select), nil)
	p := q.planner(t.Context(), Session{})
	p.parts = maxParts - 10_000 // a million would take a second
	if err := p.bind(); codeOf(err) != sql.TooComplex || !strings.Contains(err.Error(), "the query is too large") {
		t.Error(err)
	}
}
