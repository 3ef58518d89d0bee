package wire

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"testing"
)

// TestReaderTakesWhatWasAppended: everything comes back as it went in, and nothing is left.
func TestReaderTakesWhatWasAppended(t *testing.T) {
	numbers := []uint64{0, 1, 127, 128, 1 << 20, math.MaxInt64, math.MaxUint64}
	b := []byte{3}
	for _, u := range numbers {
		b = binary.AppendUvarint(b, u)
		b = binary.AppendVarint(b, int64(u))
	}
	b = AppendBool(AppendBool(AppendBytes(b, "hi"), true), false)
	b = AppendList(b, []byte("ca"), func(x byte, b []byte) []byte { return append(b, x) })
	b = append(binary.BigEndian.AppendUint64(b, 7), "rest"...)
	r := Reader{B: b}
	r.Version(3, errors.New("other"))
	for _, u := range numbers {
		if x, y := r.Uvarint(), r.Varint(); x != u || y != int64(u) {
			t.Errorf("%d comes back as %d and %d", u, x, y)
		}
	}
	if s, yes, no := r.Text(2), r.Bool(), r.Bool(); s != "hi" || !yes || no {
		t.Errorf("%q %t %t", s, yes, no)
	}
	if list, n, rest := string(List(&r, 2, r.Byte, nil)), r.Fixed64(), string(r.Rest()); list != "ca" || n != 7 || rest != "rest" {
		t.Errorf("%q %d %q", list, n, rest)
	}
	if err := r.Done(); err != nil {
		t.Error(err)
	}
}

// What is cut short, above its bound, not in its shortest form or left over is an error that stays.
func TestMalformedInputFailsAReaderForGood(t *testing.T) {
	other, base := errors.New("other"), errors.New("base")
	for name, c := range map[string]struct {
		b    string
		base error
		take func(r *Reader)
		want error
	}{
		"nothing there":                {"", nil, func(r *Reader) { r.Byte() }, ErrEncoding},
		"no number":                    {"", nil, func(r *Reader) { r.Uvarint() }, ErrEncoding},
		"a number that does not end":   {"\x80", nil, func(r *Reader) { r.Uvarint() }, ErrEncoding},
		"a number of 65 bits":          {"\xff\xff\xff\xff\xff\xff\xff\xff\xff\x02", nil, func(r *Reader) { r.Uvarint() }, ErrEncoding},
		"a boolean of 2":               {"\x02", nil, func(r *Reader) { r.Bool() }, ErrEncoding},
		"a number of 33 bits":          {"\x80\x80\x80\x80\x10", nil, func(r *Reader) { r.Uint32() }, ErrEncoding},
		"a longer form":                {"\x81\x00", nil, func(r *Reader) { r.Uvarint() }, ErrEncoding},
		"above its bound":              {"\x05", nil, func(r *Reader) { r.UvarintTo(4) }, ErrEncoding},
		"more things than bytes":       {"\x02a", nil, func(r *Reader) { r.Size() }, ErrEncoding},
		"more things than allowed":     {"\x02ab", nil, func(r *Reader) { r.Count(1) }, ErrEncoding},
		"a text longer than allowed":   {"\x02ab", nil, func(r *Reader) { r.Text(1) }, ErrEncoding},
		"eight bytes of seven":         {"1234567", nil, func(r *Reader) { r.Fixed64() }, ErrEncoding},
		"a negative number of bytes":   {"a", nil, func(r *Reader) { r.Take(-1) }, ErrEncoding},
		"left over":                    {"a", nil, func(*Reader) {}, ErrEncoding},
		"a list out of order":          {"\x02ba", nil, func(r *Reader) { List(r, 2, r.Byte, cmp.Compare) }, ErrEncoding},
		"a list that repeats":          {"\x02aa", nil, func(r *Reader) { List(r, 2, r.Byte, cmp.Compare) }, ErrEncoding},
		"an error of another decoder":  {"", base, func(r *Reader) { r.Check(other) }, other},
		"an error of its own":          {"", base, func(r *Reader) { r.Byte() }, base},
		"another version":              {"\x02", nil, func(r *Reader) { r.Version(1, other) }, other},
		"a failure that others follow": {"", nil, func(r *Reader) { r.FailWith(other); r.Byte() }, other},
	} {
		r := Reader{B: []byte(c.b), Base: c.base}
		c.take(&r)
		if err := r.Done(); !errors.Is(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
		if r.B != nil || r.Byte() != 0 || r.Uvarint() != 0 || r.Text(9) != "" || !r.Failed() {
			t.Errorf("%s: goes on after its failure", name)
		}
	}
}

func TestAVarintOfAnyLengthIsReadOnlyInItsShortestForm(t *testing.T) {
	for shift := range 64 {
		for _, u := range []uint64{1 << shift, 1<<shift - 1, 0x9e3779b97f4a7c15 >> shift} {
			const rest = "\xff\x01\x80\x00\x7f\xff\xff\xff"
			b := binary.AppendUvarint(nil, u)
			r := Reader{B: append(b, rest...)}
			if got := r.Uvarint(); got != u || string(r.B) != rest {
				t.Errorf("%d is read as %d, before %q", u, got, r.B)
			}
			b[len(b)-1] |= 0x80
			r = Reader{B: append(b, "\x00"+rest...)}
			if r.Uvarint(); !r.Failed() {
				t.Errorf("%d is read with a byte too many", u)
			}
		}
	}
}
