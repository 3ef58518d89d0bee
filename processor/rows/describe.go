package rows

import (
	"cmp"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/strict"
)

// Describe names a row for people, given the names of its key's members. The key may lack the last ones.
func Describe(members []string, key []byte, end int64) string {
	var said []string
	for _, name := range members {
		v, rest, err := crdt.CutKey(key)
		if err != nil {
			break
		}
		key, said = rest, append(said, name+"="+strict.Shorten(string(v.AppendJSON(nil))))
	}
	text := cmp.Or(strings.Join(said, ", "), "the row")
	if end == crdt.MaxTime {
		return text
	}
	return text + " in the window that ends at " + time.UnixMilli(end).UTC().Format(time.RFC3339Nano)
}
