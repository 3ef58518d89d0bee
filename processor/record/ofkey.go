package record

import (
	"bytes"
	"encoding/base64"
)

var keyDigits = base64.NewEncoding(digits).WithPadding(base64.NoPadding)

// AppendOfKey appends a name that holds the whole key of a global row, which must be short. Such names sort as their keys do.
// AppendRank follows with a rank above 0, so they are the only ones with two dots in a row.
func AppendOfKey(name, key []byte) []byte { return append(keyDigits.AppendEncode(name, key), '.') }

// KeyIn returns the key in such a name, and false for any other name.
func KeyIn(name []byte) (key []byte, ok bool) {
	encoded, _, ok := bytes.Cut(name, []byte(".."))
	if !ok {
		return nil, false
	}
	key, err := keyDigits.AppendDecode(nil, encoded)
	return key, err == nil
}
