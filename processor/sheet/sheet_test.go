package sheet

import (
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

var fields = []Field{{"t", Text}, {"i", Int}, {"f", Float}, {"b", Bool}}

func randomRow(r *rand.Rand) []crdt.Value {
	row := []crdt.Value{crdt.Text(strings.Repeat("ü", r.IntN(3))), crdt.Int(r.Int64()), crdt.Float(r.NormFloat64()), crdt.Bool(r.IntN(2) == 0)}
	if r.IntN(3) == 0 {
		row[r.IntN(4)] = crdt.Null()
	}
	return row
}

func TestASheetGivesBackTheValuesAppendedToIt(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	s := New(fields)
	var rows [][]crdt.Value
	for range 200 {
		rows = append(rows, randomRow(r))
		s.Append(rows[len(rows)-1])
	}
	order := r.Perm(len(rows))
	picked := s.Pick(order)
	for i, row := range rows {
		for column, v := range row {
			if got := s.Value(i, column); got != v {
				t.Fatalf("row %d, column %d: %v; want %v", i, column, got, v)
			}
			if got := picked.Value(slices.Index(order, i), column); got != v {
				t.Fatalf("row %d, column %d, picked: %v; want %v", i, column, got, v)
			}
		}
	}
}

// TestAnswersDoNotShowTheirBatches: what a record got has one hash, however batches were cut.
func TestAnswersDoNotShowTheirBatches(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 1))
	one := func(batch [][][]crdt.Value) *Answer {
		s := New(fields)
		counts := []uint32{}
		var refusals []Refusal
		for i, record := range batch {
			if record == nil {
				refusals = append(refusals, Refusal{Record: uint32(i), Reason: strings.Repeat("x", r.IntN(300))})
			}
			for _, row := range record {
				s.Append(row)
			}
			counts = append(counts, uint32(len(record)))
		}
		a, err := NewAnswer(fields, len(batch), s.Columns, counts, refusals)
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	var records [][][]crdt.Value
	for range 100 {
		record := [][]crdt.Value{}
		for range r.IntN(4) {
			record = append(record, randomRow(r))
		}
		if r.IntN(10) == 0 {
			record = nil
		}
		records = append(records, record)
	}
	var parts []*Answer
	for i := 0; i < len(records); {
		n := min(1+r.IntN(9), len(records)-i)
		parts = append(parts, one(records[i:i+n]))
		i += n
	}
	whole, joined := one(records), Join(parts)
	seen := make(map[crdt.Hash]int)
	for i, record := range records {
		a, _ := whole.Hash(i, nil)
		b, _ := joined.Hash(i, nil)
		if a != b || (whole.Refused(i) == "") != (record != nil) {
			t.Errorf("record %d: %s and %s", i, whole.Show(i), joined.Show(i))
		}
		if other, ok := seen[a]; ok && len(record) > 0 {
			t.Errorf("records %d and %d have one hash: %s, %s", i, other, whole.Show(i), whole.Show(other))
		}
		seen[a] = i
	}
}

func TestAnswersOfTheWrongShapeAreRefused(t *testing.T) {
	column := func(n int) []Column { return []Column{{Floats: make([]float64, n)}} }
	gives := []Field{{"f", Float}}
	for name, c := range map[string]struct {
		columns  []Column
		rows     []uint32
		refusals []Refusal
		records  int
	}{
		"too few values":         {column(1), nil, nil, 2},
		"too few counts":         {column(1), []uint32{1}, nil, 2},
		"no column":              {nil, nil, nil, 2},
		"another type":           {[]Column{{Ints: make([]int64, 2)}}, nil, nil, 2},
		"two types":              {[]Column{{Floats: make([]float64, 2), Bools: make([]bool, 2)}}, nil, nil, 2},
		"more rows than exist":   {column(2), []uint32{math.MaxUint32, 2}, nil, 2},
		"a null outside":         {[]Column{{Floats: make([]float64, 2), Nulls: []uint32{2}}}, nil, nil, 2},
		"nulls out of order":     {[]Column{{Floats: make([]float64, 2), Nulls: []uint32{1, 0}}}, nil, nil, 2},
		"a refusal with rows":    {column(2), nil, []Refusal{{Record: 1, Reason: ""}}, 2},
		"a refusal of nobody":    {column(2), []uint32{2, 0}, []Refusal{{Record: 2, Reason: ""}}, 2},
		"refusals out of order":  {column(0), []uint32{0, 0}, []Refusal{{Record: 1, Reason: ""}, {Record: 0, Reason: ""}}, 2},
		"answers without a call": {column(1), nil, nil, 0},
	} {
		if _, err := NewAnswer(gives, c.records, c.columns, c.rows, c.refusals); !errors.Is(err, ErrShape) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestWrongValuesSpoilTheirRecord, and no other.
func TestWrongValuesSpoilTheirRecord(t *testing.T) {
	gives := []Field{{"f", Float}, {"t", Text}}
	long := strings.Repeat("x", MaxRowsBytes/2)
	for name, c := range map[string]struct {
		f []float64
		t []string
	}{
		"NaN":            {[]float64{1, 2, math.NaN(), 3}, []string{"", "", "", ""}},
		"infinity":       {[]float64{1, math.Inf(-1), 2, 3}, []string{"", "", "", ""}},
		"bytes":          {[]float64{1, 2, 2, 3}, []string{"", "\xff", "", ""}},
		"too many bytes": {[]float64{1, 2, 2, 3}, []string{"", long, long, long}},
	} {
		a, err := NewAnswer(gives, 3, []Column{{Floats: c.f}, {Texts: c.t}}, []uint32{1, 2, 1}, nil)
		if err != nil || a.Refused(0) != "" || a.Refused(1) == "" || a.Refused(2) != "" {
			t.Errorf("%s: %v, refused %q, %q, %q", name, err, a.Refused(0), a.Refused(1), a.Refused(2))
		}
	}
	a, err := NewAnswer(gives[:1], 2, []Column{{Floats: make([]float64, MaxRows+2)}}, []uint32{MaxRows + 1, 1}, nil)
	if err != nil || a.Refused(0) == "" || a.Refused(1) != "" {
		t.Errorf("too many rows: %v, refused %q, %q", err, a.Refused(0), a.Refused(1))
	}
	minus, _ := NewAnswer(gives[:1], 1, []Column{{Floats: []float64{math.Copysign(0, -1)}}}, nil, nil)
	zero, _ := NewAnswer(gives[:1], 1, []Column{{Floats: []float64{0}}}, nil, nil)
	if x, _ := minus.Hash(0, nil); x != func() crdt.Hash { h, _ := zero.Hash(0, nil); return h }() {
		t.Error("-0 is not 0")
	}
}
