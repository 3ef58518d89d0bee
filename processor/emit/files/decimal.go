package files

import (
	"encoding/binary"
	"math/big"

	"github.com/watershed-db/watershed/crdt"
)

// A decimal column of Parquet has the most digits that all common readers take, in 128 bits.
const decimalDigits, decimalBytes = 38, 16

var (
	tooManyUnits = new(big.Int).Exp(big.NewInt(10), big.NewInt(decimalDigits), nil)
	lowest128    = new(big.Int).Sub(new(big.Int).Lsh(big.NewInt(1), 8*decimalBytes), big.NewInt(1)) // a mask
)

// fitsDecimal reports whether a decimal column of a scale can hold a value.
func fitsDecimal(v crdt.Value, scale int) bool {
	if v.Kind() != crdt.KindDecimal || v.Scale() != scale {
		return false
	}
	_, small := v.Units()
	return small || v.BigUnits().CmpAbs(tooManyUnits) < 0
}

// appendUnits appends the units of a decimal in two's complement, the most significant byte first.
func appendUnits(b []byte, v crdt.Value) []byte {
	if units, small := v.Units(); small {
		return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, uint64(units>>63)), uint64(units))
	}
	units := v.BigUnits()
	return append(b, units.And(units, lowest128).FillBytes(make([]byte, decimalBytes))...)
}

// unitsOf is the reverse of appendUnits.
func unitsOf(b []byte) *big.Int {
	units := new(big.Int).SetBytes(b)
	if units.BitLen() == 8*decimalBytes {
		units.Not(units.Xor(units, lowest128))
	}
	return units
}
