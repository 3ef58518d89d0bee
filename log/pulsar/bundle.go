package pulsar

import (
	"encoding/binary"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/offsets"
	"github.com/watershed-db/watershed/log"
)

// A bundle is a message that holds records as they were in another log. Properties could not keep the order, repeats and bytes
// of headers, and a message is stored whole or not at all. Its only property is bundleHeader. Each record is its key, its value, the
// number of its headers, and their names and values. Each text follows its length plus 1, or is a 0 for null.
var bundleHeader = crdt.Header{Key: "watershed-bundle", Value: []byte("1")}

func appendText(b, text []byte) []byte {
	if text == nil {
		return append(b, 0)
	}
	return append(binary.AppendUvarint(b, uint64(len(text))+1), text...)
}

func appendBundled(b []byte, m *log.Message) []byte {
	b = binary.AppendUvarint(appendText(appendText(b, m.Key), m.Value), uint64(len(m.Headers)))
	for _, h := range m.Headers {
		b = appendText(appendText(b, []byte(h.Key)), h.Value)
	}
	return b
}

// unbundle returns the records of a bundle. Any other message is a record itself, whatever its properties say.
func unbundle(m *message) (records []log.Record, ok bool) {
	if m.size != 1 || len(m.Headers) != 1 || m.Headers[0].Key != bundleHeader.Key || string(m.Headers[0].Value) != string(bundleHeader.Value) {
		return nil, false
	}
	rest, ok := m.Value, true
	number := func() int {
		n, size := binary.Uvarint(rest)
		if ok = ok && size > 0 && n <= uint64(len(rest)-size)+1; !ok {
			return 0
		}
		rest = rest[size:]
		return int(n)
	}
	text := func() (t []byte) {
		if n := number() - 1; n >= 0 {
			t, rest = rest[:n:n], rest[n:]
		}
		return t
	}
	for ok && len(rest) > 0 && len(records) < offsets.PerEntry-1 {
		r := log.Record{Offset: m.Offset + int64(len(records)), Timestamp: m.Timestamp, Key: text(), Value: text()}
		for n := number(); n > 0 && ok; n-- {
			r.Headers = append(r.Headers, crdt.Header{Key: string(text()), Value: text()})
		}
		records = append(records, r)
	}
	return records, ok && len(rest) == 0 && len(records) > 0
}
