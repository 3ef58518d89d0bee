package crdt

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

var oneSet = &Schema{Ops: []Op{OpDistinct}}

// Encoded sets stay encoded, and single values are hashed. Any mix of them equals the set that got the values one by one.
func TestLargeSetsMergeLikeSmallOnes(t *testing.T) {
	member := func(i int) Value { // both lengths of a key's encoding take one byte, or two
		return Text(strings.Repeat("x", i%3*70) + fmt.Sprint(i) + strings.Repeat("x", i%2*130))
	}
	rapid.Check(t, func(t *rapid.T) {
		want, got := NewCell(oneSet), NewCell(oneSet)
		for range rapid.IntRange(1, 12).Draw(t, "operands") {
			part := NewCell(oneSet)
			from := rapid.IntRange(0, 100).Draw(t, "from")
			for i := range rapid.IntRange(1, 50).Draw(t, "members") {
				part.Add(0, member(from+i), Order{})
				want.Add(0, member(from+i), Order{})
			}
			b := part.AppendTo(nil)
			decoded, err := DecodeCell(b)
			switch rapid.IntRange(0, 3).Draw(t, "how") {
			case 0:
				got.Merge(part)
			case 1:
				got.Merge(decoded)
			case 2:
				got = got.Clone()
				fallthrough
			default:
				err = got.MergeEncoded(b)
			}
			if clear(b); err != nil {
				t.Fatal(err)
			}
			if rapid.IntRange(0, 5).Draw(t, "count") == 0 && got.Result(0) != want.Result(0) {
				t.Fatalf("%v members, want %v", got.Result(0), want.Result(0))
			}
		}
		if !bytes.Equal(got.AppendTo(nil), want.AppendTo(nil)) || got.Result(0) != want.Result(0) {
			t.Fatalf("the encodings differ, or the counts: %v and %v", got.Result(0), want.Result(0))
		}
	})
}

// encodedSets returns cells of random ids.
func encodedSets(cells, ids int) (list [][]byte) {
	random := rand.New(rand.NewPCG(1, 2))
	for range cells {
		c := NewCell(oneSet)
		for range ids {
			c.Add(0, Text(fmt.Sprintf("%016x%016x", random.Uint64(), random.Uint64())), Order{})
		}
		list = append(list, c.AppendTo(nil))
	}
	return list
}

func TestRepeatedMembersTakeBoundedMemory(t *testing.T) {
	operand, c := encodedSets(1, 1000)[0], NewCell(oneSet)
	for range 50 {
		if err := c.MergeEncoded(operand); err != nil {
			t.Fatal(err)
		}
	}
	if c.Size() < len(operand) || c.Size() > 3*len(operand) || c.Result(0) != Int(1000) {
		t.Errorf("%v members of %d bytes take %d bytes", c.Result(0), len(operand), c.Size())
	}
}

func BenchmarkCountAMillion(b *testing.B) {
	operands := encodedSets(20, 50_000)
	for b.Loop() {
		c := NewCell(oneSet)
		for _, o := range operands {
			if err := c.MergeEncoded(o); err != nil {
				b.Fatal(err)
			}
		}
		c.Result(0)
	}
}

// BenchmarkSmallSets takes the few ids of one key from values to cells, and adds these up.
func BenchmarkSmallSets(b *testing.B) {
	schema := &Schema{Ops: []Op{OpDistinct, OpDistinct}}
	cell, sum := NewCell(schema), NewCell(schema)
	var encoded []byte
	for b.Loop() {
		sum.Reset()
		for batch := range int64(8) {
			cell.Reset()
			for id := 4 * batch; id < 4*batch+4; id++ {
				cell.Add(0, Int(1000+id), Order{})
				cell.Add(1, Int(id*7919%10007), Order{})
			}
			encoded = cell.AppendTo(encoded[:0])
			if err := sum.MergeEncoded(encoded); err != nil {
				b.Fatal(err)
			}
		}
		encoded = sum.AppendTo(encoded[:0])
	}
}
