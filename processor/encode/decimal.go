package encode

import "github.com/watershed-db/watershed/crdt"

// precisionOf returns the digits that a schema declares for a decimal. Most readers take no more than 38.
func precisionOf(scale int) int {
	if scale > 38 {
		return crdt.MaxDecimalDigits
	}
	return 38
}

// appendConfluentDecimal appends the fields of confluent.type.Decimal. Its readers round to the precision, so that is the value's own.
func appendConfluentDecimal(b []byte, v crdt.Value) []byte {
	units := v.BigUnits()
	b = appendMessage(b, 1, twosComplement(units, 0))
	b = appendField(b, 2, crdt.Int(int64(len(units.Abs(units).String()))))
	return appendField(b, 3, crdt.Int(int64(v.Scale())))
}
