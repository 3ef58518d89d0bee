package shard

import (
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

// BenchmarkOwnedWrite applies puts of 100 bytes, four in a command, to keys that have a value and by sessions that have written before.
func BenchmarkOwnedWrite(b *testing.B) {
	const together = 4
	for _, x := range []struct{ keys, sessions int }{{10_000, 1}, {100_000, 1}, {1_000_000, 1}, {10_000, 50_000}} {
		b.Run(fmt.Sprint(x.keys, "-keys-", x.sessions, "-sessions"), func(b *testing.B) {
			fatal := func(err error) { b.Error(err) }
			store, err := keyspace.Open(keyspace.Options{Dir: b.TempDir(), Fatal: fatal})
			if err != nil {
				b.Fatal(err)
			}
			m, err := Open(Options{Config: twoRegions(), Store: store, Fatal: fatal})
			if err != nil {
				b.Fatal(err)
			}
			defer closeMachine(b, m)
			n, value := 0, make([]byte, 100)
			write := func() {
				own := m.State().Ownership()
				at := own.Record.LastID()
				c := &ownedlog.Change{Revision: own.Revision, Command: election.Command{Kind: election.Append,
					Write: election.Write{Epoch: at.Epoch, Prev: at, Last: at.Position + together, Confirmed: at.Position, Floor: at.Position}}}
				for range together {
					id := ownedtable.ID{Session: ownedtable.Session{Born: 1000, Nonce: uint64(n % x.sessions)}, Sequence: uint64(n/x.sessions + 1)}
					op := ownedtable.Op{Kind: ownedtable.Put, Time: 1000, ID: id, Key: simKey(n * 7919 % x.keys), Value: value}
					c.Entries, n = append(c.Entries, op.Append(nil)), n+1
				}
				if res := m.Apply(m.AppliedIndex()+1, Encode(c)).(Result); res.Code != Applied {
					b.Fatalf("%+v", res)
				}
			}
			for n < max(x.keys, x.sessions) {
				write()
			}
			b.ReportAllocs()
			for b.Loop() {
				write()
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*together), "ns/write")
		})
	}
}
