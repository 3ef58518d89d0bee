package crdt

import (
	"bytes"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func genSlot() *rapid.Generator[Slot] {
	return rapid.Custom(func(t *rapid.T) Slot {
		return Slot{
			Time:  rapid.OneOf(rapid.Int64Range(0, 2), rapid.SampledFrom([]int64{MinTime, -1, MaxTime})).Draw(t, "time"),
			Class: rapid.SampledFrom([]uint16{0, 0, 1, 65535}).Draw(t, "class"),
			Key:   rapid.SampledFrom([]Value{Text("a"), Text("b"), Int(1), Null()}).Draw(t, "key").AppendKey([]byte{}),
		}
	})
}

func genDeltas(s *Schema) *rapid.Generator[[]Delta] {
	one := rapid.Custom(func(t *rapid.T) Delta {
		return Delta{genSlot().Draw(t, "slot"), fold(s, genRecords(s.Ops).Draw(t, "records")).AppendTo(nil)}
	})
	type id struct {
		time  int64
		class uint16
		key   string
	}
	distinct := rapid.SliceOfNDistinct(one, 0, 6, func(d Delta) id { return id{d.Slot.Time, d.Slot.Class, string(d.Slot.Key)} })
	return rapid.Map(distinct, func(d []Delta) []Delta {
		slices.SortFunc(d, func(a, b Delta) int { return CompareSlots(a.Slot, b.Slot) })
		return d
	})
}

// genAdvance draws an Advance of origin "eu" whose ranges start at what base holds.
func genAdvance(base Frontier) *rapid.Generator[*Advance] {
	return rapid.Custom(func(t *rapid.T) *Advance {
		a := &Advance{Generation: GenerationID{15: 1}, Origin: "eu"}
		to := genFrontier("eu").Draw(t, "to")
		for s, p := range base {
			if _, ok := to[s]; !ok && rapid.Bool().Draw(t, "known") {
				to[s] = p
			}
		}
		for _, s := range to.Sources() {
			from, ok := base[s]
			if !ok {
				from = genPoint(0).Draw(t, "from")
			}
			p := genPoint(from.Offset).Draw(t, "point")
			p.Watermark = max(p.Watermark, from.Watermark)
			if p.Offset == from.Offset {
				p.Chain, p.Answers = from.Chain, from.Answers
			}
			a.Ranges = append(a.Ranges, Range{s, from.Mark(), p})
		}
		a.Deltas = genDeltas(testSchema).Draw(t, "deltas")
		return a
	})
}

func equalAdvances(a, b *Advance) bool {
	return a.Generation == b.Generation && a.Origin == b.Origin && slices.Equal(a.Ranges, b.Ranges) &&
		slices.EqualFunc(a.Deltas, b.Deltas, func(x, y Delta) bool { return reflect.DeepEqual(x, y) })
}

func TestAnAdvanceDecodesAsItWasEncoded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a := genAdvance(nil).Draw(t, "advance")
		if err := a.Validate(testSchema); err != nil {
			t.Fatal(err)
		}
		b := a.AppendTo([]byte("before"))[len("before"):]
		got, err := DecodeAdvance(b)
		if err != nil || !equalAdvances(got, a) {
			t.Fatalf("%+v, %v; want %+v", got, err, a)
		}
		if _, err := DecodeAdvance(b[:rapid.IntRange(0, len(b)-1).Draw(t, "cut")]); !errors.Is(err, ErrEncoding) {
			t.Fatalf("cut short: %v", err)
		}
		if _, err := DecodeAdvance(append(b, 0)); !errors.Is(err, ErrEncoding) {
			t.Fatalf("left over: %v", err)
		}
	})
}

func testAdvance() *Advance {
	s := Source{Region: "eu", Topic: "rides"}
	p := FirstPoint(s, 5)
	q := p.After(5, Hash{1}, 10, Counted)
	s2 := s
	s2.Partition = 1
	p2 := FirstPoint(s2, 0)
	cell := fold(testSchema, nil).AppendTo(nil)
	return &Advance{Origin: "eu", Ranges: []Range{{s, p.Mark(), q}, {s2, p2.Mark(), p2.End()}},
		Deltas: []Delta{{Slot{1, 0, Text("a").AppendKey(nil)}, cell}, {Slot{1, 1, Text("a").AppendKey(nil)}, cell}}}
}

func TestAnInvalidAdvanceIsRefused(t *testing.T) {
	if err := testAdvance().Validate(testSchema); err != nil {
		t.Fatal(err)
	}
	deep := map[string]bool{"key": true, "cell": true, "schema": true}
	for name, change := range map[string]func(a *Advance){
		"origin":           func(a *Advance) { a.Origin = "EU" },
		"source elsewhere": func(a *Advance) { a.Ranges[1].Source.Region = "us" },
		"sources turned":   func(a *Advance) { a.Ranges[0], a.Ranges[1] = a.Ranges[1], a.Ranges[0] },
		"source twice":     func(a *Advance) { a.Ranges[1].Source = a.Ranges[0].Source },
		"offset falls":     func(a *Advance) { a.Ranges[0].To.Offset = 4 },
		"offset below 0":   func(a *Advance) { a.Ranges[1].From.Offset = -1 },
		"two chains":       func(a *Advance) { a.Ranges[1].To.Chain[3]++ },
		"two answers":      func(a *Advance) { a.Ranges[1].To.Answers[3]++ },
		"slots turned":     func(a *Advance) { a.Deltas[0], a.Deltas[1] = a.Deltas[1], a.Deltas[0] },
		"slot twice":       func(a *Advance) { a.Deltas[1].Slot = a.Deltas[0].Slot },
		"times turned":     func(a *Advance) { a.Deltas[0].Slot.Time = 2 },
		"key":              func(a *Advance) { a.Deltas[1].Slot.Key = []byte{tagText, 'a', 0} },
		"cell":             func(a *Advance) { a.Deltas[1].Cell = []byte{cellVersion} },
		"schema":           func(a *Advance) { a.Deltas[1].Cell = NewCell(&Schema{Ops: []Op{OpSum}}).AppendTo(nil) },
	} {
		a := testAdvance()
		change(a)
		if err := a.Validate(testSchema); !errors.Is(err, ErrEncoding) {
			t.Errorf("%s: Validate says %v", name, err)
		}
		if name == "source elsewhere" { // cannot be written: the region is the origin
			continue
		}
		if _, err := DecodeAdvance(a.AppendTo(nil)); !deep[name] && !errors.Is(err, ErrEncoding) {
			t.Errorf("%s: DecodeAdvance says %v", name, err)
		}
	}
}

func TestAdvanceIsCompact(t *testing.T) {
	a := testAdvance()
	n := len(a.AppendTo(nil))
	for i := range 100 {
		k := Text("a" + strings.Repeat("x", i+1)).AppendKey(nil)
		a.Deltas = append(a.Deltas, Delta{Slot{1, 0, k}, []byte{1, 0, 0}})
		n += len(k) + 3 + 4 // key, cell, and for each its two lengths and its class
	}
	if got := len(a.AppendTo(nil)); got > n {
		t.Errorf("%d bytes, more than %d", got, n)
	}
}

func TestAnInstallDecodesAsItWasEncoded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		x := &Install{Generation: GenerationID{3: 7}, Origin: "eu", Copy: rapid.Uint32().Draw(t, "copy"),
			To: genFrontier("eu").Draw(t, "to"), Horizon: rapid.Int64().Draw(t, "horizon")}
		b := x.AppendTo(nil)
		if got, err := DecodeInstall(b); err != nil || !reflect.DeepEqual(got, x) {
			t.Fatalf("%+v, %v; want %+v", got, err, x)
		}
		if _, err := DecodeInstall(b[:rapid.IntRange(0, len(b)-1).Draw(t, "cut")]); !errors.Is(err, ErrEncoding) {
			t.Fatalf("cut short: %v", err)
		}
	})
	x := &Install{Origin: "eu", To: Frontier{{Region: "us", Topic: "a"}: {}}}
	if _, err := DecodeInstall(x.AppendTo(nil)); !errors.Is(err, ErrEncoding) {
		t.Errorf("a source of another origin: %v", err)
	}
}

func FuzzDecodeAdvance(f *testing.F) {
	for seed := range 4 {
		f.Add(genAdvance(nil).Example(seed).AppendTo(nil))
	}
	f.Add(testAdvance().AppendTo(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		head, headErr := DecodeAdvanceHead(b)
		a, err := DecodeAdvance(b)
		if err != nil {
			return
		}
		if got := a.AppendTo(nil); !bytes.Equal(got, b) {
			t.Fatalf("%x taken, %x written", b, got)
		}
		_ = a.Validate(testSchema)
		a.Deltas = nil
		if headErr != nil || !bytes.Equal(head.AppendTo(nil), a.AppendTo(nil)) {
			t.Fatalf("the head of %x is %+v: %v", b, head, headErr)
		}
	})
}

func FuzzDecodeInstall(f *testing.F) {
	for seed := range 4 {
		x := &Install{Origin: "eu", Copy: 3, To: genFrontier("eu").Example(seed), Horizon: -5}
		f.Add(x.AppendTo(nil))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if x, err := DecodeInstall(b); err == nil && !bytes.Equal(x.AppendTo(nil), b) {
			t.Fatalf("%x taken, %x written", b, x.AppendTo(nil))
		}
	})
}
