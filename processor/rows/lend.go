package rows

import "github.com/watershed-db/watershed/internal/borrowed"

// Lend returns each as it is. In a test, each gets a row that is overwritten as soon as it returns.
func Lend(each func(*Row) error) func(*Row) error {
	if !borrowed.Checked() {
		return each
	}
	var lent, room Row
	return func(r *Row) error {
		room.Key = append(room.Key[:0], r.Key...)
		room.KeyValues = append(room.KeyValues[:0], r.KeyValues...)
		room.Values = append(room.Values[:0], r.Values...)
		lent = *r
		lent.Key, lent.KeyValues, lent.Values = room.Key, room.KeyValues, room.Values
		err := each(&lent)
		lent = Row{}
		borrowed.Release(room.Key)
		clear(room.KeyValues)
		clear(room.Values)
		return err
	}
}
