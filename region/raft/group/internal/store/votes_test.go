package store

import (
	"path/filepath"
	"testing"
)

// A snapshot may be made between the steps of a vote. A crash then must not leave a vote of the new term for whoever had the one
// before: that one would get it again, whatever is in his log.
func TestHalfAVoteIsNotKept(t *testing.T) {
	path := filepath.Join(t.TempDir(), "stable.db")
	store := must(testStable(t, path))
	v := &Votes{ShardStable: &ShardStable{store: store, shard: 1}}
	for _, err := range []error{
		v.SetUint64(raftStableTerm, 3), v.SetUint64(raftVoteTerm, 3), v.Set([]byte("LastVoteCand"), []byte("n1")),
		v.SetUint64(raftStableTerm, 4), v.SetUint64(raftVoteTerm, 4), v.FlushTerm(), store.Close(),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	store = must(testStable(t, path))
	defer store.Close()
	kept := &ShardStable{store: store, shard: 1}
	if term, vote := must(kept.GetUint64(raftStableTerm)), must(kept.GetUint64(raftVoteTerm)); term != 4 || vote != 3 {
		t.Errorf("term %d and a vote of term %d for %s are kept, want 4 and 3", term, vote, must(kept.Get([]byte("LastVoteCand"))))
	}
}
