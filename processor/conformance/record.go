package conformance

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// record has a value for each field that a function takes: string, int64, float64, bool, []byte, or nil.
type record []any

// list reads and writes the list of a column that holds values of one type.
type list struct {
	values []any // that processors are tried with
	add    func(*processorv1.Column, any)
	all    func(*processorv1.Column) []any
}

var types = map[processorv1.Type]list{
	processorv1.Type_TYPE_TEXT: typed(func(c *processorv1.Column) *[]string { return &c.Texts },
		"city", "", "Zürich 東京 🚕", "a\x00b", "12.50", " '\"\\\n", strings.Repeat("long ", 200)),
	processorv1.Type_TYPE_INT: typed(func(c *processorv1.Column) *[]int64 { return &c.Ints },
		3, 0, -1, 1<<53+1, math.MaxInt64, math.MinInt64),
	processorv1.Type_TYPE_FLOAT: typed(func(c *processorv1.Column) *[]float64 { return &c.Floats },
		12.5, 0, -1.25, 0.1, math.MaxFloat64, math.SmallestNonzeroFloat64),
	processorv1.Type_TYPE_BOOL:  typed(func(c *processorv1.Column) *[]bool { return &c.Bools }, true, false),
	processorv1.Type_TYPE_BYTES: typed(func(c *processorv1.Column) *[][]byte { return &c.Blobs }, []byte("raw"), []byte{}, []byte{0, 255}),
}

func typed[T any](of func(*processorv1.Column) *[]T, values ...T) list {
	boxed := func(v T) any { return v }
	return list{
		values: lists.Map(values, boxed),
		add: func(c *processorv1.Column, value any) {
			v, _ := value.(T) // a null's place holds the zero value
			*of(c) = append(*of(c), v)
		},
		all: func(c *processorv1.Column) []any { return lists.Map(*of(c), boxed) },
	}
}

// records makes the given number of records with edge-case values: the first is ordinary, the second all null. They are the
// same every time.
func records(f *processorv1.Function, count int) []record {
	random := rand.New(rand.NewPCG(1, 2))
	out := make([]record, count)
	for i := range out {
		out[i] = make(record, len(f.Takes))
		for j, field := range f.Takes {
			values := types[field.Type].values
			switch pick := random.IntN(len(values) + 1); {
			case i == 0:
				out[i][j] = values[0]
			case i > 1 && pick < len(values):
				out[i][j] = values[pick]
			}
		}
	}
	return out
}

// request makes a batch of records.
func request(f *processorv1.Function, batch []record) *processorv1.MapRequest {
	r := &processorv1.MapRequest{Function: f.Name, Version: f.Version, Count: uint32(len(batch))}
	for i, field := range f.Takes {
		column := &processorv1.Column{}
		for row, values := range batch {
			types[field.Type].add(column, values[i])
			if values[i] == nil {
				column.Nulls = append(column.Nulls, uint32(row))
			}
		}
		r.Takes = append(r.Takes, column)
	}
	return r
}

// answer is one record's result, as text that is equal for equal answers.
type answer struct {
	rows   string
	count  int
	reason string // of a refusal; it may differ between equal answers
}

func (a answer) same(b answer) bool { return a.rows == b.rows && (a.reason == "") == (b.reason == "") }

func (a answer) String() string {
	switch {
	case a.reason != "":
		return "a refusal (" + a.reason + ")"
	case a.count == 0:
		return "nothing"
	case len(a.rows) > 300:
		return strings.ToValidUTF8(a.rows[:300], "") + "..."
	}
	return a.rows
}

// answers splits a response by record; it fails if the response does not fit the function or its request.
func answers(f *processorv1.Function, request *processorv1.MapRequest, response *processorv1.MapResponse) ([]answer, error) {
	if response.Count != request.Count || len(response.Gives) != len(f.Gives) {
		return nil, fmt.Errorf("the UDF's response covers %d records and has %d columns; want %d records and %d columns", response.Count, len(response.Gives), request.Count, len(f.Gives))
	}
	counts := response.Rows
	if len(counts) == 0 {
		counts = slices.Repeat([]uint32{1}, int(request.Count))
	}
	total := 0
	for _, n := range counts {
		total += int(n)
	}
	if len(counts) != int(request.Count) {
		return nil, fmt.Errorf("the UDF's response has row counts for %d records; want %d", len(counts), request.Count)
	}
	columns := make([][]any, len(f.Gives))
	for i, field := range f.Gives {
		columns[i] = types[field.Type].all(response.Gives[i])
		if len(columns[i]) != total {
			return nil, fmt.Errorf("the UDF's response has %d values in column %s, but %d rows", len(columns[i]), field.Name, total)
		}
		for j, null := range response.Gives[i].Nulls {
			if int(null) >= total || j > 0 && null <= response.Gives[i].Nulls[j-1] {
				return nil, fmt.Errorf("column %s of the UDF's response marks row %d as null, which is invalid: the row indexes in `nulls` must be in ascending order, and less than the row count %d", field.Name, null, total)
			}
			columns[i][null] = nil
		}
	}
	out := make([]answer, request.Count)
	row := 0
	for i, n := range counts {
		var b strings.Builder
		for range n {
			b.WriteString(words(lists.Map(columns, func(c []any) any { return c[row] })))
			row++
		}
		out[i] = answer{rows: b.String(), count: int(n)}
	}
	for i, refusal := range response.Refusals {
		at := int(refusal.Record)
		if at >= len(out) || i > 0 && refusal.Record <= response.Refusals[i-1].Record || out[at].count > 0 {
			return nil, fmt.Errorf("the UDF's response has an invalid rejection of record %d: rejections must be in ascending order, and name only records of the batch that produced no rows", at)
		}
		out[at].reason = refusal.Reason
		if out[at].reason == "" {
			return nil, fmt.Errorf("the UDF's response rejects record %d without a reason", at)
		}
	}
	return out, nil
}

// words prints a record or a row.
func words(r record) string { return "(" + strings.Join(lists.Map(r, word), ", ") + ")" }

func word(value any) string {
	switch v := value.(type) {
	case nil:
		return "null"
	case float64:
		return strconv.FormatFloat(v+0, 'g', -1, 64) // -0 is 0
	case string, []byte:
		return fmt.Sprintf("%q", v)
	}
	return fmt.Sprint(value)
}
