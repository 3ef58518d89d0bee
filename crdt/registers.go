package crdt

import (
	"math"
	"math/bits"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/internal/aggregate"
)

// registers is the accumulator of approx_distinct: a HyperLogLog. The highest bits of a value's hash choose a register, which holds the
// greatest rank that it has seen. The rank is the place of the first 1 among the other bits.
type registers struct {
	used   int                   // how many are above 0
	dense  *[registerCount]uint8 // nil while few are used
	sparse []register            // until then: a hash table of those that are used, with 0 where it is free
}

// register is an index and, in the lowest rankBits, a rank.
type register uint32

const (
	indexBits     = 14
	registerCount = 1 << indexBits
	rankBits      = 6
	maxRank       = 64 - indexBits + 1

	// denseFrom is the number of used registers from which all of them take no more bytes than a list of those.
	denseFrom = registerCount * rankBits / 8 / 3
	// maxSparse is the length of the largest table that is smaller than all registers.
	maxSparse = registerCount / 8
)

func (x register) index() int  { return int(x >> rankBits) }
func (x register) rank() uint8 { return uint8(x & (1<<rankBits - 1)) }

func registerOf(index int, rank uint8) register { return register(index)<<rankBits | register(rank) }

func newRegisters(Op, aggregate.Param) accumulator { return &registers{sparse: make([]register, 4)} }

// hashOf returns the hash of a canonical value. It decides what cells hold, so it never changes.
func hashOf(v Value) uint64 {
	switch v.kind {
	case KindText:
		return xxh3.HashString(v.text)
	case KindList:
		h := uint64(tagList)
		for r := v.items(); len(r.B) > 0; {
			var both [16]byte
			h = xxh3.HashSeed(appendBits(appendBits(both[:0], h), hashOf(r.item())), uint64(tagList))
		}
		return h
	}
	var key [16]byte
	return xxh3.HashSeed(v.AppendKey(key[:0]), 1) // with another seed than a text of the same bytes
}

// registerFor returns the register that a value raises.
func registerFor(v Value) register {
	h := hashOf(v)
	return registerOf(int(h>>(64-indexBits)), uint8(min(bits.LeadingZeros64(h<<indexBits)+1, maxRank)))
}

func (g *registers) add(v Value, _ Order) { g.raise(registerFor(v)) }

// raise gives a register a rank above 0, unless it has a greater one.
func (g *registers) raise(x register) {
	if g.dense != nil {
		held := &g.dense[x.index()]
		if *held == 0 {
			g.used++
		}
		*held = max(*held, x.rank())
		return
	}
	mask := len(g.sparse) - 1
	i := x.index() & mask
	for g.sparse[i] != 0 && g.sparse[i].index() != x.index() {
		i = (i + 1) & mask
	}
	if g.sparse[i] == 0 {
		g.used++
	}
	g.sparse[i] = max(g.sparse[i], x)
	if 4*g.used > 3*len(g.sparse) {
		g.grow()
	}
}

func (g *registers) grow() {
	old := *g
	if len(old.sparse) < maxSparse {
		*g = registers{sparse: make([]register, 2*len(old.sparse))}
	} else {
		*g = registers{dense: new([registerCount]uint8)}
	}
	g.merge(&old)
}

// all yields the registers that are used, in any order.
func (g *registers) all(yield func(register) bool) {
	for _, x := range g.sparse {
		if x != 0 && !yield(x) {
			return
		}
	}
	if g.dense == nil {
		return
	}
	for i, rank := range g.dense {
		if rank != 0 && !yield(registerOf(i, rank)) {
			return
		}
	}
}

func (g *registers) merge(o accumulator) {
	for x := range o.(*registers).all {
		g.raise(x)
	}
}

// appendTo appends the number of used registers. Below denseFrom each of these follows in three bytes, by index. Else the ranks of all
// follow, four in three bytes.
func (g *registers) appendTo(b []byte) []byte {
	b = appendUvarint(b, uint64(g.used))
	if g.used >= denseFrom {
		for four := range slices.Chunk(g.dense[:], 4) {
			b = append24(b, uint32(four[0])<<18|uint32(four[1])<<12|uint32(four[2])<<6|uint32(four[3]))
		}
		return b
	}
	used := slices.AppendSeq(make([]register, 0, g.used), g.all)
	slices.Sort(used)
	for _, x := range used {
		b = append24(b, uint32(x))
	}
	return b
}

func (g *registers) mergeEncoded(r reader) reader {
	used, found, last := int(r.below(registerCount+1)), 0, -1
	take := func(x register) {
		if x.index() <= last || x.index() >= registerCount || x.rank() == 0 || x.rank() > maxRank {
			r.Fail("register %d of rank %d", x.index(), x.rank())
			return
		}
		g.raise(x)
		found, last = found+1, x.index()
	}
	b := r.Take(3 * min(used, denseFrom))
	for i := 0; len(b) > 0 && !r.Failed(); i, b = i+4, b[3:] {
		u := get24(b)
		if used < denseFrom {
			take(register(u))
			continue
		}
		for k := range 4 {
			if rank := register(u >> (rankBits * (3 - k))).rank(); rank != 0 {
				take(registerOf(i+k, rank))
			}
		}
	}
	if found != used || used == 0 {
		r.Fail("%d of %d registers", found, used)
	}
	return r
}

func (g *registers) result() Value {
	var ranks rankHistogram
	for x := range g.all {
		ranks[x.rank()]++
	}
	return ranks.estimate(g.used)
}

// rankHistogram says how many registers have each rank above 0.
type rankHistogram [maxRank + 1]float64

// estimate returns the improved estimate of Ertl, "New cardinality estimation algorithms for HyperLogLog sketches" (2017). It needs only
// operations that IEEE 754 rounds alike everywhere. Each product is converted, or arm64 would fuse it with the next sum.
func (ranks *rankHistogram) estimate(used int) Value {
	const m = registerCount
	z := float64(m * tau(1-float64(ranks[maxRank]/m)))
	for rank := maxRank - 1; rank > 0; rank-- {
		z = float64((z + ranks[rank]) / 2)
	}
	z += float64(m * sigma(float64(m-used)/m))
	const scale = m * m / (2 * math.Ln2)
	if z <= scale/(1<<63) {
		return Int(math.MaxInt64)
	}
	return Int(int64(math.Round(scale / z)))
}

// sigma corrects the estimate for the share x of registers that are 0, which must be below 1.
func sigma(x float64) float64 {
	for y, z := 1.0, x; ; y += y {
		x = float64(x * x)
		next := z + float64(x*y)
		if next == z {
			return z
		}
		z = next
	}
}

// tau corrects the estimate for the share 1-x of registers that have maxRank.
func tau(x float64) float64 {
	if x == 0 || x == 1 {
		return 0
	}
	for y, z := 0.5, 1-x; ; y /= 2 {
		x = math.Sqrt(x)
		next := z - float64(float64((1-x)*(1-x))*y)
		if next == z {
			return z / 3
		}
		z = next
	}
}

func (g *registers) clone() extension {
	c := &registers{used: g.used, sparse: slices.Clone(g.sparse)}
	if g.dense != nil {
		c.dense = new(*g.dense)
	}
	return c
}

func (g *registers) size() int {
	if g.dense != nil {
		return 48 + registerCount
	}
	return 48 + 4*cap(g.sparse)
}
