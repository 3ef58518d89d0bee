package group

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/raft/group/internal/snapshot"
)

// follower is the only running member of three. The test plays its leaders.
type follower struct {
	*cluster
	header raft.RPCHeader
}

// leaderTerm is the term of the present leader. The one before it has left uncommitted entries.
const leaderTerm = 3

func newFollower(t *testing.T) *follower {
	configs, listeners := testConfigs(t, 3, func(cfg *Config) { cfg.HeartbeatTimeout, cfg.LeaderLeaseTimeout = time.Minute, time.Minute })
	for _, l := range listeners {
		l.Close()
	}
	c := &cluster{t: t, configs: configs, nodes: make([]*node, 3)}
	t.Cleanup(c.close)
	c.start(0)
	leader := configs[0].Members[1]
	return &follower{c, raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader.ID), Addr: []byte(leader.Address)}}
}

func (f *follower) group() *Group { return f.nodes[0].group }

func (f *follower) call(request any, body io.Reader) any {
	f.t.Helper()
	response := make(chan raft.RPCResponse, 1)
	f.group().catchUp.deliver(raft.RPC{Command: request, Reader: body, RespChan: response})
	r := <-response
	if r.Error != nil {
		f.t.Fatal(r.Error)
	}
	return r.Response
}

// accepts sends the entries of a term from first to last. That term's leader has written all entries but the founding one.
func (f *follower) accepts(term, first, last, commit uint64) bool {
	f.t.Helper()
	request := &raft.AppendEntriesRequest{RPCHeader: f.header, Term: term, PrevLogEntry: first - 1, PrevLogTerm: term, LeaderCommitIndex: commit}
	if first == 2 {
		request.PrevLogTerm = seedTerm
	}
	for index := first; index <= last; index++ {
		request.Entries = append(request.Entries, &raft.Log{Index: index, Term: term, Data: fmt.Append(nil, "term ", term)})
	}
	return f.call(request, nil).(*raft.AppendEntriesResponse).Success
}

func (f *follower) send(term, first, last, commit uint64) {
	f.t.Helper()
	if !f.accepts(term, first, last, commit) {
		f.t.Fatalf("entries %d to %d of term %d are rejected", first, last, term)
	}
}

func (f *follower) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// snapshotInto puts the leader's snapshot at an index into a store.
func (f *follower) snapshotInto(store *snapshot.Store, index uint64) {
	machine, err := openToy(f.t.TempDir())
	f.must(err)
	machine.Apply(index, []byte("in the snapshot"))
	dir := filepath.Join(f.t.TempDir(), checkpointFolder)
	_, err = machine.Checkpoint(dir)
	f.must(err)
	f.must(store.Seed(dir, index, raft.SnapshotMeta{Index: index, Term: leaderTerm, Configuration: configurationOf(f.configs[0].seats()), ConfigurationIndex: 1}))
}

// install sends the leader's snapshot at an index.
func (f *follower) install(index uint64) {
	f.t.Helper()
	store, err := snapshot.Open(vfs.Default, f.t.TempDir())
	f.must(err)
	f.snapshotInto(store, index)
	newest, _, err := store.Newest()
	f.must(err)
	manifest, err := sendFiles(store, f.group().snapshots)
	f.must(err)
	request := &raft.InstallSnapshotRequest{
		RPCHeader: f.header, SnapshotVersion: newest.Raft.Version, Term: leaderTerm, LastLogIndex: index, LastLogTerm: leaderTerm,
		Configuration: raft.EncodeConfiguration(newest.Raft.Configuration), ConfigurationIndex: 1, Size: int64(len(manifest)),
	}
	if !f.call(request, bytes.NewReader(manifest)).(*raft.InstallSnapshotResponse).Success {
		f.t.Fatalf("the snapshot at %d is rejected", index)
	}
}

func (f *follower) wantLog(first, last uint64) {
	f.t.Helper()
	if s := f.group().Status(); s.FirstLog != first || s.LastLog != last {
		f.t.Fatalf("the log goes from %d to %d, want %d to %d", s.FirstLog, s.LastLog, first, last)
	}
}

func TestAFollowerTakesEntriesAfterASnapshotHasReplacedItsLog(t *testing.T) {
	for _, oldEnd := range []uint64{9, 10, 11, 30} {
		t.Run(fmt.Sprint("old log to ", oldEnd), func(t *testing.T) {
			f := newFollower(t)
			f.send(leaderTerm-1, 2, oldEnd, 1)
			f.install(10)
			f.wantLog(0, 10)
			f.send(leaderTerm, 11, 13, 13)
			f.wantLog(11, 13)
			f.must(f.group().WaitApplied(t.Context(), 13))
			if toy := f.nodes[0].toy; toy.count("term 2") != 0 || toy.count("term 3") != 3 {
				t.Errorf("it has applied %d old and %d new entries", toy.count("term 2"), toy.count("term 3"))
			}
		})
	}
}

// A leader that has missed some responses sends a snapshot of entries that the follower has.
func TestASnapshotThatTheLogCoversDropsNothing(t *testing.T) {
	f := newFollower(t)
	f.install(10)
	f.send(leaderTerm, 11, 20, 10)
	for _, index := range []uint64{5, 10, 15, 20} {
		f.install(index)
		f.wantLog(11, 20)
	}
}

func TestEntriesThatASnapshotHasReplacedAreSkipped(t *testing.T) {
	f := newFollower(t)
	f.install(10)
	f.send(leaderTerm, 8, 12, 10)
	f.send(leaderTerm, 11, 14, 10)
	f.send(leaderTerm, 5, 7, 14)
	f.wantLog(11, 14)
	if commit := f.group().Status().Commit; commit != 10 {
		t.Errorf("a request that ends at 7 has committed up to %d", commit)
	}
}

// The process ends when the snapshot is stored, and before the log is emptied.
func TestALogThatDivergesFromTheSnapshotIsDroppedAtStart(t *testing.T) {
	f := newFollower(t)
	f.send(leaderTerm-1, 2, 30, 1)
	f.snapshotInto(f.group().snapshots, 10)
	f.kill(0)
	f.start(0)
	f.wantLog(0, 10)
	f.send(leaderTerm, 11, 13, 13)
}

func TestAFollowerIsCatchingUpUntilItHasWhatItsLeaderCommitted(t *testing.T) {
	f := newFollower(t)
	want := func(when string, catchingUp bool, leaderCommit uint64) {
		t.Helper()
		if s := f.group().Status(); s.CatchingUp != catchingUp || s.LeaderCommit != leaderCommit {
			t.Errorf("%s: %+v", when, s)
		}
	}
	f.call(&raft.AppendEntriesRequest{RPCHeader: f.header, Term: leaderTerm}, nil)
	want("after a heartbeat", true, 0)
	f.send(leaderTerm, 2, 4, 4)
	want("with all entries", false, 4)
	if f.accepts(leaderTerm, 14, 14, 13) {
		t.Fatal("it accepts an entry after a gap")
	}
	f.install(10)
	want("after a snapshot", true, 13)
	f.send(leaderTerm, 11, 12, 13)
	want("without the last entry", true, 13)
	f.send(leaderTerm, 13, 14, 13)
	want("at the end", false, 13)
}

func TestAFollowerCommitsNothingBeyondTheEntriesOfARequest(t *testing.T) {
	for _, last := range []uint64{1, 4} { // without entries, and with some that it has
		f := newFollower(t)
		f.send(leaderTerm, 2, 9, 0)
		f.send(leaderTerm, 2, last, 9)
		if commit := f.group().raft.CommitIndex(); commit != last {
			t.Errorf("a request that ends at %d commits up to %d", last, commit)
		}
	}
}
