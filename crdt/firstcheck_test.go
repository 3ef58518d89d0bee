package crdt

import (
	"bytes"
	"testing"
)

func TestCheckingACellOfFirstAgreesWithMergingIt(t *testing.T) {
	for _, spans := range []bool{false, true} {
		s := &Schema{Ops: []Op{OpFirst}, Spans: spans}
		c := NewCell(s)
		empty := c.AppendTo(nil)
		c.Touch(5)
		c.Add(0, ListOf(Int(3), Text("x"), ListOf(Null())), Order{Time: 5, Source: &Source{Region: "a", Topic: "t"}, Offset: 9})
		whole := c.AppendTo(nil)
		cells := [][]byte{empty, append(bytes.Clone(whole), 0)}
		for i := range whole {
			cells = append(cells, whole[:i])
			for b := range 256 {
				cells = append(cells, bytes.Clone(whole))
				cells[len(cells)-1][i] = byte(b)
			}
		}
		for _, cell := range cells {
			if got, want := NewCell(s).check(cell), NewCell(s).MergeEncoded(cell); (got == nil) != (want == nil) {
				t.Fatalf("%x: checked: %v; merged: %v", cell, got, want)
			}
		}
	}
}
