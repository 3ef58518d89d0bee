package codec

import (
	"bytes"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func FuzzEntry(f *testing.F) {
	for _, entry := range []*raft.Log{{}, {Term: 2, Data: []byte("entry"), AppendedAt: time.Unix(1, 2)}, {Type: raft.LogConfiguration, Extensions: []byte("e"), Data: []byte("d")}} {
		value := make([]byte, EntrySize(entry))
		PutEntry(value, entry)
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		var entry raft.Log
		if DecodeEntry(value, &entry) != nil {
			return
		}
		again := make([]byte, EntrySize(&entry))
		PutEntry(again, &entry)
		if !bytes.Equal(value, again) {
			t.Fatalf("%x became %x", value, again)
		}
	})
}
