package decode

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// What simple takes, scan takes alike.
func TestTheVectorizedCSVPathAgreesWithTheScanner(t *testing.T) {
	needsVectors(t)
	r, taken := rand.New(rand.NewPCG(1, 2)), 0
	usual := []string{"", "", "1", "-12.5", "1767225598462", " 7 ", "NULL", "a text of more than thirty-two bytes", "\r"}
	odd := []string{`"`, `"a"`, "é", "\xff", "\n", ",", ";", "\t"}
	for range 300 {
		l := Layout{Dialect: Dialect{Separator: ",;\t"[r.IntN(3)], Spaced: r.IntN(4) == 0, Nulls: []string{"NULL"}}}
		var wanted []string
		for c := range 1 + r.IntN(70) {
			l.Columns = append(l.Columns, Column{Name: fmt.Sprint("c", c), Type: []ColumnType{Untyped, TextColumn, FloatColumn}[r.IntN(3)]})
			if r.IntN(2) == 0 {
				wanted = append(wanted, l.Columns[c].Name)
			}
		}
		slices.Reverse(wanted)
		d, err := NewDelimited(l, wanted, make([]bool, len(wanted)))
		if err != nil {
			t.Fatal(err)
		}
		got, want := NewRow(len(wanted)), NewRow(len(wanted))
		for range 50 {
			fields, kinds := make([]string, len(l.Columns)+r.IntN(10)/9*r.IntN(60)), 1+r.IntN(len(usual))
			for i := range fields {
				fields[i] = usual[r.IntN(kinds)]
			}
			if r.IntN(3) == 0 {
				fields[r.IntN(len(fields))] += odd[r.IntN(len(odd))]
			}
			in := []byte(strings.Join(fields, string(l.Dialect.Separator)))
			if !d.simple(in, got) {
				continue
			}
			taken++
			if err := d.scan(in, want); err != nil || !slices.Equal(got.Values, want.Values) || !slices.Equal(got.States, want.States) {
				t.Fatalf("%q: %v; the scan: %v, %v", in, got, want, err)
			}
		}
	}
	if taken < 5000 {
		t.Errorf("only %d records were simple", taken)
	}
}
