package record

import "github.com/watershed-db/watershed/crdt"

// AppendIdentity begins a name with a hash of some of a row's values, given by their positions. The versions of a row whose time has
// changed have different names, and one seek finds them all by this prefix.
func AppendIdentity(name []byte, values []crdt.Value, positions []int) []byte {
	var room [64]byte
	return AppendHash(name, appendValuesAt(room[:0], values, positions))
}

// Identity returns the prefix of a row's key that ends with what AppendIdentity has written. It shares the key's bytes.
func Identity(key []byte) []byte {
	members, _ := Cut(key)
	end := min(len(members)+1+HashSize, len(key))
	return key[:end:end]
}

func appendValuesAt(b []byte, values []crdt.Value, positions []int) []byte {
	for _, i := range positions {
		b = crdt.AppendValues(b, values[i].Canonical())
	}
	return b
}
