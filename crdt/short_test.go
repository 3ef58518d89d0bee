package crdt

import (
	"math"
	"slices"
	"strings"
	"testing"
)

// damaged calls check with b, and with b after each of many changes of one byte.
func damaged(b []byte, check func([]byte)) {
	check(b)
	for i := range b {
		check(b[:i])
		for _, c := range []byte{0, 1, 2, 0x7f, 0x80, 0xf0, 0xff, b[i] - 1, b[i] + 1} {
			changed := slices.Clone(b)
			changed[i] = c
			check(changed)
		}
	}
}

func TestAPlainItemIsOneThatTheReaderTakes(t *testing.T) {
	for _, v := range []Value{Int(0), Int(300), Int(1 << 60), Int(math.MinInt64), Text(""), Text("abc"), Text(strings.Repeat("x", 130))} {
		damaged(appendItem(nil, v), func(b []byte) {
			r := open(b)
			r.item()
			if size := plainSize(b); size > 0 && (r.Failed() || size != len(b)-len(r.B)) {
				t.Errorf("%x has %d bytes: %v", b, size, r.Err)
			}
		})
	}
}

func TestASetOfNumbersIsCheckedAsKeyByKey(t *testing.T) {
	var s set
	for _, v := range []Value{Int(-5), Float(-5e-324), Int(0), Int(1000), Int(1001), Int(1 << 52), Int(1<<52 + 1), Int(1<<60 + 1), Int(1 << 61),
		Float(math.MaxFloat64), Text("longer than a number")} {
		s.add(v, Order{})
	}
	damaged(s.appendTo(nil), func(b []byte) {
		got, want := setStreamer{}.skip(open(b)), open(b)
		var key []byte
		for left := newKeys(&want).left; left > 0 && !want.Failed(); left-- {
			if key = want.keyAfter(key); !want.Failed() && !isMember(key) {
				want.Fail("no key")
			}
		}
		if got.Failed() != want.Failed() || len(got.B) != len(want.B) {
			t.Errorf("%x: %v, want %v", b, got.Err, want.Err)
		}
	})
}

func TestAByteIsQuotedAlikeAtEveryPlaceOfAWord(t *testing.T) {
	for c := range 256 {
		odd := string([]byte{byte(c)})
		alone := AppendQuoted(nil, odd)
		for at := range 17 {
			before, after := strings.Repeat("a", at), strings.Repeat("b", 16-at)
			if got := AppendQuoted(nil, before+odd+after); string(got) != `"`+before+string(alone[1:len(alone)-1])+after+`"` {
				t.Errorf("%#x at %d: %s", c, at, got)
			}
		}
	}
}
