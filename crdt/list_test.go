package crdt

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestDeeperThanAgreesWithDepth(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		list := ListOf(rapid.SliceOfN(genNested(3), 0, 3).Draw(t, "items")...)
		if depth := list.Depth(); list.DeeperThan(depth) || !list.DeeperThan(depth-1) {
			t.Fatalf("it is wrong for %v, of depth %d", list, depth)
		}
	})
}

func TestListsAndTheirKeysCompareItemByItem(t *testing.T) {
	items := rapid.SliceOfN(genNested(2), 0, 3)
	rapid.Check(t, func(t *rapid.T) {
		x := items.Draw(t, "x")
		y := slices.Concat(x[:rapid.IntRange(0, len(x)).Draw(t, "shared")], items.Draw(t, "y"))
		a, b, want := ListOf(x...), ListOf(y...), slices.CompareFunc(x, y, Compare)
		if got, keys := Compare(a, b), bytes.Compare(a.AppendKey(nil), b.AppendKey(nil)); got != want || keys != want {
			t.Fatalf("the lists compare as %d and their keys as %d, want %d", got, keys, want)
		}
		if same := a.Canonical() == b.Canonical() && hashOf(a) == hashOf(b); same != (want == 0) {
			t.Fatalf("they compare as %d, and have the same canonical form and hash: %t", want, same)
		}
		key := a.AppendKey(nil)
		if back, rest, err := CutKey(append(key, tagNull)); err != nil || len(rest) != 1 || back != a.Canonical() || keySize(key) != len(key) {
			t.Fatalf("the key %x gives %s: %v", key, back.AppendJSON(nil), err)
		}
		if !slices.Equal(slices.Collect(a.Items()), x) {
			t.Fatalf("the items are %s", a.AppendJSON(nil))
		}
	})
}

func TestListsThatNestTooDeepAreRefused(t *testing.T) {
	v := Int(1)
	for depth := 1; depth <= maxListDepth+2; depth++ {
		v = ListOf(v)
		c := NewCell(schemaOf(OpLast, 0))
		c.Add(0, v, Order{Source: &testSources[0]})
		_, checked := Check(OpLast, v)
		_, decoded := DecodeCell(c.AppendTo(nil))
		_, _, cut := CutKey(v.AppendKey(nil))
		refused := []bool{errors.Is(checked, ErrArgument), errors.Is(decoded, ErrEncoding), errors.Is(cut, ErrKey)}
		if slices.Contains(refused, depth <= maxListDepth) {
			t.Errorf("depth %d: %v, %v, %v", depth, checked, decoded, cut)
		}
	}
}

// FuzzDecodeColumn reaches the payloads of single aggregates, which FuzzDecodeCell seldom does.
func FuzzDecodeColumn(f *testing.F) {
	for _, op := range allOps {
		for seed := range 3 {
			s := schemaOf(op, genParam(op).Example(seed))
			cell := fold(s, genRecordsOf(s.Ops, genNested(2)).Example(seed)).AppendTo(nil)
			f.Add(cell[3:]) // behind its version, columns and records
		}
	}
	f.Fuzz(func(t *testing.T, column []byte) { checkAnyBytes(t, append([]byte{cellVersion, 1 << 1, 1}, column...)) })
}
