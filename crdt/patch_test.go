package crdt

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

var versionSchema = &Schema{Ops: []Op{OpFirst}}

func versionCell(offset int, p *Patch) *Cell {
	c := NewCell(versionSchema)
	c.Touch(0)
	c.Add(0, p.list(), Order{Offset: ^int64(offset), Source: &Source{Region: "-", Topic: "-"}})
	return c
}

func TestEachItemIsThatOfTheLatestVersionWhichHasIt(t *testing.T) {
	const itemBytes = 1000
	rapid.Check(t, func(t *rapid.T) {
		var cells []*Cell
		var want []Value
		known, inOrder := map[int]Value{}, NewCell(versionSchema)
		for offset := range rapid.IntRange(1, 8).Draw(t, "versions") {
			p := &Patch{Items: make([]Value, 3), Operands: 1}
			if rapid.IntRange(0, 5).Draw(t, "kind") == 3 {
				p, known = new(Patch), map[int]Value{}
			}
			want = nil
			for i := range p.Items {
				if rapid.Bool().Draw(t, "unchanged") {
					p.Items[i] = Int(int64(offset))
					p.Gaps = append(p.Gaps, Gap{Item: i, Fallback: p.Items[i]})
				} else {
					p.Items[i] = Text(strings.Repeat(fmt.Sprint(offset), itemBytes))
					known[i] = p.Items[i]
				}
				v, ok := known[i]
				if !ok {
					v = p.Items[i]
				}
				want = append(want, v)
			}
			cells = append(cells, versionCell(offset, p))
			inOrder = mergeSomehow(t, inOrder, versionCell(offset, p))
		}
		var got Patch
		if err := got.Read(CutPatch([]byte(inOrder.Result(0).text))); err != nil || !slices.Equal(got.Items, want) {
			t.Fatalf("the items are %.5v, want %.5v: %v", got.Items, want, err)
		}
		mustEqual(t, mergeShuffled(t, cells), inOrder)

		cells = nil
		err := SplitCell(inOrder.AppendTo(nil), itemBytes, func(piece []byte) bool {
			if own := len(got.Items) - len(got.Gaps); len(piece)/itemBytes > max(own, 1) {
				t.Fatalf("a piece has %d bytes", len(piece))
			}
			cells = append(cells, mustDecode(t, piece))
			return true
		})
		if err != nil {
			t.Fatal(err)
		}
		mustEqual(t, mergeShuffled(t, cells), inOrder)
	})
}

func mergeShuffled(t *rapid.T, cells []*Cell) *Cell {
	for cells = rapid.Permutation(cells).Draw(t, "order"); len(cells) > 1; cells = cells[1:] {
		i := rapid.IntRange(1, len(cells)-1).Draw(t, "into")
		cells[i] = mergeSomehow(t, cells[0], cells[i])
	}
	return cells[0]
}

func FuzzPatch(f *testing.F) {
	seed := Patch{Items: []Value{Text("a"), ListOf(Int(1))}, Operands: 1, Gaps: []Gap{{Item: 0}, {Item: 1, Closed: true, Filled: true, Offset: -1}}}
	f.Add([]byte(seed.list().text))
	f.Fuzz(func(t *testing.T, list []byte) {
		var p, again Patch
		if p.Read(CutPatch(list)) != nil || p.Operands+len(p.Gaps) == 0 {
			return
		}
		if err := again.Read(CutPatch([]byte(p.list().text))); err != nil || !bytes.Equal(again.AppendHeader(nil), p.AppendHeader(nil)) {
			t.Fatalf("%+v is read back as %+v: %v", p, again, err)
		}
	})
}
