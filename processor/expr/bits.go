package expr

import "github.com/watershed-db/watershed/crdt"

// bitwise makes an evaluator of a function of two integers.
func bitwise(f func(x, y int64) int64) evaluator {
	return func(x, y, _ crdt.Value) (crdt.Value, string) {
		a, firstOK := integer(x)
		b, secondOK := integer(y)
		if !firstOK || !secondOK {
			return x, notWhole
		}
		return crdt.Int(f(a, b)), ""
	}
}

func bitAnd(x, y int64) int64 { return x & y }

func bitOr(x, y int64) int64 { return x | y }

func bitXor(x, y int64) int64 { return x ^ y }

func shiftLeft(x, y int64) int64 { return x << (y & 63) }

func shiftRight(x, y int64) int64 { return x >> (y & 63) }
