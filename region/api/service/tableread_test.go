package service

import (
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/keyspace/table"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// scanned is the stream of a table's scan.
type scanned struct {
	watershedv1.StateService_ScanTableServer
	values []*watershedv1.TableValue
	ended  bool
}

func (s *scanned) Send(m *watershedv1.ScanTableResponse) error {
	s.values, s.ended = append(s.values, m.GetValues()...), m.GetEnd()
	return nil
}

// tableCursorsOver returns the pages of some shards, which have the keys below n between them. Each value is its key.
func tableCursorsOver(shards, n int) []*tableCursor {
	cursors := make([]*tableCursor, shards)
	for i := range cursors {
		cursors[i] = &tableCursor{page: &regionv1.ReadTableResponse{}}
	}
	for i := range uint32(n) {
		page, key := cursors[i*2654435761>>8%uint32(shards)].page, binary.BigEndian.AppendUint32(nil, i)
		page.Keys, page.Values = append(page.Keys, key), append(page.Values, &watershedv1.TableValue{Kind: &watershedv1.TableValue_Bytes{Bytes: key}})
	}
	return cursors
}

func TestTheValuesOfManyShardsComeInOrderUpToTheLimit(t *testing.T) {
	for _, c := range []struct{ keys, limit, want int }{{5000, 0, 5000}, {5000, 300, 300}, {30, 31, 30}, {0, 0, 0}} {
		var got scanned
		err := new(Server).mergeTables(t.Context(), table.Def{}, tableCursorsOver(100, c.keys), &watershedv1.ScanTableRequest{Limit: uint32(c.limit)}, got.Send)
		if err != nil || len(got.values) != c.want || !got.ended {
			t.Fatalf("%+v: %d values, ended: %v, %v", c, len(got.values), got.ended, err)
		}
		for i, v := range got.values {
			if key := binary.BigEndian.Uint32(v.GetBytes()); int(key) != i {
				t.Fatalf("%+v: key %d in place of %d", c, key, i)
			}
		}
	}
}

// BenchmarkMergeTables should grow with no more than the logarithm of the shards.
func BenchmarkMergeTables(b *testing.B) {
	for _, shards := range []int{8, 64, 1024} {
		b.Run(fmt.Sprint("shards=", shards), func(b *testing.B) {
			cursors := tableCursorsOver(shards, b.N)
			b.ResetTimer()
			if err := new(Server).mergeTables(b.Context(), table.Def{}, cursors, &watershedv1.ScanTableRequest{}, new(scanned).Send); err != nil {
				b.Fatal(err)
			}
		})
	}
}
