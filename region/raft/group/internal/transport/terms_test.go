package transport

import (
	"bytes"
	"testing"
)

// FuzzTermQuestions reads what anybody may ask.
func FuzzTermQuestions(f *testing.F) {
	f.Add([]byte{0, 1, 0, 0, 0, 7})
	f.Add([]byte{0xff, 0xff, 0})
	f.Fuzz(func(t *testing.T, raw []byte) {
		shards, err := readTermQuestions(bytes.NewReader(raw))
		if err == nil && (len(shards) == 0 || len(shards) > maxAsked || len(raw) < 2+4*len(shards)) {
			t.Errorf("%d shards of %d bytes", len(shards), len(raw))
		}
	})
}
