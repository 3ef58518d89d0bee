package view

import "github.com/watershed-db/watershed/processor/decode"

// Items returns how many elements the exploded array of the last record has.
func (v *View) Items() int { return v.last.row.Items.N }

// LoadItem puts the fields of one element into the record's row.
func (v *View) LoadItem(row *decode.Row, i int) {
	from := v.last
	from.row.LoadItem(i)
	for f, slot := range from.slots {
		if v.input.Fields[f].Item {
			row.Values[f], row.States[f] = from.row.Values[slot], from.row.States[slot]
		}
	}
	v.times.fill(row)
	v.ofItem.Apply(row)
}

// ShowItems makes the fields that any element had present in the record's row, so that none of them seems to have disappeared.
func (v *View) ShowItems(row *decode.Row) {
	for f, slot := range v.last.slots {
		if v.input.Fields[f].Item && row.States[f] == decode.Absent && v.last.row.Items.Had(slot) {
			row.States[f] = decode.Present
		}
	}
}
