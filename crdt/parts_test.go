package crdt

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"pgregory.net/rapid"
)

var twoSets = &Schema{Ops: []Op{OpDistinct, OpSum, OpDistinct}, Spans: true}

// drawSets returns a cell of twoSets.
func drawSets(t *rapid.T) *Cell {
	c, from := NewCell(twoSets), rapid.IntRange(0, 300).Draw(t, "from")
	for i := range rapid.IntRange(0, 300).Draw(t, "records") {
		c.Touch(int64(i))
		c.Add(0, Text(fmt.Sprint("user-", from+i)), Order{})
		c.Add(1, Int(int64(i)), Order{})
		if i > 100 {
			c.Add(2, Int(int64(from+i)/7), Order{})
		}
	}
	return c
}

func listed(parts [][]byte) Parts {
	return func(part int) ([]byte, error) {
		if parts == nil {
			return nil, nil
		}
		return parts[part], nil
	}
}

func TestThePartsOfACellAddUpToIt(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		cell := drawSets(t).AppendTo(nil)
		rest, parts, err := PartCell(cell)
		if err != nil || len(rest) > 30 {
			t.Fatalf("%d bytes are left: %v", len(rest), err)
		}
		if again, err := JoinParts(rest, listed(parts)); err != nil || !bytes.Equal(again, cell) {
			t.Fatalf("%x, want %x: %v", again, cell, err)
		}
	})
}

func TestAUnionCountsAlikeInParts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		own := drawSets(t)
		union, more := own.Clone(), []Parts(nil)
		for range rapid.IntRange(0, 3).Draw(t, "others") {
			other := drawSets(t)
			union.Merge(other)
			_, parts, _ := PartCell(other.AppendTo(nil))
			more = append(more, listed(parts))
		}
		var first, second int64
		_, err := SumParts(own.AppendTo(nil), more, func(_ int, sum *Cell) error {
			first, second = first+sum.Result(0).Int(), second+sum.Result(2).Int()
			return nil
		})
		if err != nil || Int(first) != union.Result(0) || Int(second) != union.Result(2) {
			t.Fatalf("%d and %d, want %v and %v: %v", first, second, union.Result(0), union.Result(2), err)
		}
	})
}

// Parts are stored, so a member that moved to another one would count twice.
func TestMembersKeepTheirParts(t *testing.T) {
	var got []int
	for _, v := range []Value{Text("a"), Text("00000000-1b2c-4d5e-8f90-000000000000"), Int(7)} {
		c := NewCell(oneSet)
		c.Add(0, v, Order{})
		_, _ = SumParts(c.AppendTo(nil), nil, func(part int, _ *Cell) error { got = append(got, part); return nil })
	}
	if fmt.Sprint(got) != "[243 2 215]" {
		t.Errorf("they are in the parts %v", got)
	}
}

func TestAPartThatCannotBeReadFailsTheSum(t *testing.T) {
	lost, cell := errors.New("lost"), encodedSets(1, 10)[0]
	for want, parts := range map[error]Parts{
		lost:        func(int) ([]byte, error) { return nil, lost },
		ErrEncoding: func(int) ([]byte, error) { return cell[:20], nil },
	} {
		_, summed := SumParts(cell, []Parts{parts}, func(int, *Cell) error { return nil })
		if _, joined := JoinParts(cell, parts); !errors.Is(summed, want) || !errors.Is(joined, want) {
			t.Errorf("%v and %v, want %v", summed, joined, want)
		}
	}
}

func FuzzPartCell(f *testing.F) {
	f.Add(encodedSets(1, 5)[0])
	f.Add(NewCell(twoSets).AppendTo(nil))
	f.Fuzz(func(t *testing.T, cell []byte) {
		rest, parts, err := PartCell(cell)
		if _, invalid := DecodeCell(cell); (err == nil) != (invalid == nil) {
			t.Fatalf("parted: %v; decoded: %v", err, invalid)
		} else if err != nil {
			return
		}
		if again, err := JoinParts(rest, listed(parts)); err != nil || !bytes.Equal(again, cell) {
			t.Fatalf("%x: %v", again, err)
		}
	})
}
