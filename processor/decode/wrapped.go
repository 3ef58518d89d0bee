package decode

import (
	"unicode/utf8"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
)

// Framed decodes JSON that may stand behind the header of Confluent's wire format. JSON needs no schema, so no registry is asked.
type Framed struct{ DigitKeeper }

// Decode implements Decoder.
func (d Framed) Decode(record []byte, row *Row) error {
	return d.DigitKeeper.Decode(unframed(record), row)
}

func unframed(record []byte) []byte {
	if _, framed := schema.IDOf(record); framed {
		return record[schema.HeaderSize:]
	}
	return record
}

// Verbatim gives each record as one text. All other fields are absent.
type Verbatim struct {
	Slot int // of the text; -1 if it is not wanted
}

// Decode implements Decoder.
func (d Verbatim) Decode(record []byte, row *Row) error {
	row.Reset()
	switch {
	case len(record) > MaxRecord:
		return tooLong(len(record))
	case d.Slot < 0 || record == nil:
	case utf8.Valid(record):
		row.set(d.Slot, crdt.Text(borrow(record)))
	default:
		row.spoil(d.Slot, notText)
	}
	return nil
}

// KeepDigits implements DigitKeeper. A text has all its digits.
func (Verbatim) KeepDigits([]int) {}
