package group

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/raft/group/internal/snapshot"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// What a crash would leave of terms and votes: a vote with its term once it is given, and a term before anything of it is in
// the log or in a snapshot.
func TestATermIsKeptBeforeWhatFollowsFromIt(t *testing.T) {
	c := newCluster(t, 1, nil)
	c.leader() // Raft has nothing more to store
	host := c.nodes[0].host
	termKey, voteTermKey := []byte("CurrentTerm"), []byte("LastVoteTerm") // as Raft names them
	crashed := func() *store.ShardStable {                                // opens what is on disk
		t.Helper()
		path := filepath.Join(t.TempDir(), "stable.db")
		if err := os.WriteFile(path, must(os.ReadFile(filepath.Join(host.cfg.Dir, "stable.db"))), 0o600); err != nil {
			t.Fatal(err)
		}
		stable := must(store.OpenStableStore(path, host.watchdog))
		t.Cleanup(func() { stable.Close() })
		return stable.Shard(1)
	}
	log, dir := must(host.logs.Shard(1)), t.TempDir()
	v := store.NewVotes(host.stable.Shard(1))
	do := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for name, step := range map[string]func(term uint64){
		"a vote": func(term uint64) {
			do(v.SetUint64(voteTermKey, term))
			do(v.Set([]byte("LastVoteCand"), []byte("n1")))
			if at := must(crashed().GetUint64(voteTermKey)); at != term {
				t.Errorf("a vote of term %d is kept as one of term %d", term, at)
			}
		},
		"an entry": func(term uint64) {
			last, _ := log.LastIndex()
			do(termFirstLog{countedLog{log, &Backlog{}}, v}.StoreLog(&raft.Log{Index: last + 1, Term: term}))
		},
		"a snapshot": func(term uint64) {
			sink := must(termFirstSnapshots{must(snapshot.Open(vfs.Default, dir)), v}.Create(raft.SnapshotVersionMax, 1, term, raft.Configuration{}, 1, nil))
			do(sink.Cancel())
		},
	} {
		term := must(v.GetUint64(termKey)) + 1
		do(v.SetUint64(termKey, term))
		if at := must(v.GetUint64(termKey)); at != term {
			t.Errorf("before %s: Raft is told of term %d, not %d", name, at, term)
		}
		step(term)
		if at := must(crashed().GetUint64(termKey)); at != term {
			t.Errorf("after %s of term %d a crash leaves term %d", name, term, at)
		}
	}
}
