package pulsar

import (
	"testing"

	"github.com/watershed-db/watershed/internal/offsets"
	"github.com/watershed-db/watershed/log"
)

func TestTheEstimateOfAReadersQueueFollowsRecentMessages(t *testing.T) {
	type entries struct {
		n, messages, bytes int64 // entries, messages in each, and bytes in each of those
		transaction        bool
	}
	for name, test := range map[string]struct {
		read        []entries
		behind      int64 // indexes
		least, most int
	}{
		"nothing read":             {nil, 5000, 0, 0},
		"at the end":               {[]entries{{200, 1, 1000, false}}, 0, 0, 0},
		"one large message first":  {[]entries{{1, 1, 2 << 20, false}}, 5000, 2 << 20, 32 << 20},
		"one large message last":   {[]entries{{2000, 1, 100, false}, {1, 1, 2 << 20, false}}, 5000, 2 << 20, 3 << 20},
		"messages become small":    {[]entries{{1000, 1, 10_000, false}, {6000, 1, 100, false}}, 5000, 200_000, 300_000},
		"batches":                  {[]entries{{20, 10, 1000, false}}, 50, 50_000, 60_000},
		"batches of a transaction": {[]entries{{20, 10, 1000, true}}, 50, 500_000, 600_000},
	} {
		s, index := &stream{c: new(Client)}, int64(-1)
		for _, e := range test.read {
			value := make([]byte, e.bytes)
			for range e.n {
				if index++; !e.transaction {
					index += e.messages - 1
				}
				for place := range e.messages {
					s.records, s.bytes = nil, 0 // each message is a read of its own
					if err := s.take(t.Context(), &message{Record: log.Record{Value: value}, index: index, place: place, size: e.messages}); err != nil {
						t.Fatal(err)
					}
				}
			}
		}
		s.c.seen = map[log.Partition]bounds{s.Partition: {committed: offsets.OfEntry(index + 1 + test.behind)}}
		if got := s.bytesAhead(); got < test.least || got > test.most {
			t.Errorf("%s: %d bytes, want %d to %d", name, got, test.least, test.most)
		}
	}
}
