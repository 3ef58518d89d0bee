package catalogsync

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
	"github.com/watershed-db/watershed/region/wan/owner"
)

// region is shard 0 of one region, without Raft. Its owned log is driven by hand, in place of elections.
type region struct {
	*shard.Machine
	*Syncer
	t        *testing.T
	follower *region // gets what this region writes; nil while it is cut off
	standing owner.Standing
	failAt   int // the write after so many more is lost with its leader; 0 for none
}

// newRegions returns the regions a and b. a owns the shard, and reaches b.
func newRegions(t *testing.T) (a, b *region) {
	open := func(name crdt.RegionID) *region {
		fatal := func(err error) { t.Errorf("fatal: %v", err) }
		store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), Fatal: fatal})
		if err != nil {
			t.Fatal(err)
		}
		config := shard.Config{Self: name, Regions: []crdt.RegionID{"a", "b"}, Shards: 2, Owner: name == "a"}
		r := &region{t: t, standing: owner.Standing{Writes: true}}
		r.Machine, err = shard.Open(shard.Options{Config: config, Store: store, Fatal: fatal})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { r.Close() })
		r.Syncer = New(Options{Replica: r, Log: r, Logger: hclog.NewNullLogger()})
		return r
	}
	a, b = open("a"), open("b")
	a.follower = b
	return a, b
}

func (r *region) apply(c shard.Command) shard.Result {
	result, _ := r.Apply(r.AppliedIndex()+1, shard.Encode(c)).(shard.Result) // a failure went to Fatal
	return result
}

func (r *region) Linearizable(context.Context) error { return nil }

func (r *region) Propose(_ context.Context, c shard.Command) (shard.Result, error) {
	return r.apply(c), nil
}

func (r *region) record() election.Record { return r.State().Ownership().Record }

func (r *region) Standing() owner.Standing {
	s := r.standing
	s.Safe, s.Epoch = r.record().Confirmed, r.record().Promised
	return s
}

func (r *region) append(w election.Write, entries ...[]byte) shard.Result {
	r.t.Helper()
	change := &ownedlog.Change{Revision: r.State().Ownership().Revision, Command: election.Command{Kind: election.Append, Write: w}, Entries: entries}
	result := r.apply(change)
	if result.Code != shard.Applied {
		r.t.Fatalf("%+v: %s", w, result.Reason)
	}
	return result
}

func (r *region) WriteCatalog(_ context.Context, entry []byte) ([]byte, error) {
	r.failAt--
	if r.failAt == 0 {
		return nil, group.ErrUnavailable
	}
	w := election.Write{Epoch: r.record().Promised, Prev: r.record().LastID(), Last: r.record().Last + 1}
	if r.follower == nil {
		r.append(w, entry)
		return nil, group.ErrIndefinite
	}
	r.follower.append(w, entry) // it has yet to hear that the entry is confirmed
	w.Confirmed = w.Last
	return r.append(w, entry).Entries[0], nil
}

// takeOver begins an epoch of r, and cuts off what the former owner has beyond r's log.
func (r *region) takeOver(former *region) {
	at := election.EntryID{Epoch: r.record().Promised.Next(r.record().Self), Position: r.record().Last + 1}
	w := election.Write{Epoch: at.Epoch, Prev: r.record().LastID(), Last: at.Position, Confirmed: at.Position,
		Control: []election.Control{{EntryID: at, Config: r.record().Config()}}}
	r.append(w)
	former.append(w)
	r.follower, former.follower = former, nil
}

func (r *region) enter(name string) (shard.Result, error) {
	return r.Enter(r.t.Context(), &catalog.JobApply{Name: name, File: []byte(name)})
}

func (r *region) mustEnter(name string, want shard.Code) {
	r.t.Helper()
	if result, err := r.enter(name); err != nil || result.Code != want {
		r.t.Fatalf("job %s: %+v, %v, want %v", name, result, err, want)
	}
}

// expect has the region follow its log, and checks its jobs.
func (r *region) expect(want ...string) {
	r.t.Helper()
	if err := r.follow(r.t.Context()); err != nil {
		r.t.Fatal(err)
	}
	if got := lists.Map(r.State().Catalog().Jobs(), func(e catalog.Entry) string { return e.Name }); !slices.Equal(got, want) {
		r.t.Fatalf("region %s has the jobs %q, want %q", r.Config().Self, got, want)
	}
}

func TestANewOwnerDecidesAgainstAllThatWasAcknowledged(t *testing.T) {
	a, b := newRegions(t)
	a.mustEnter("sales", shard.Applied)
	b.expect()
	b.takeOver(a)
	a.mustEnter("sales", shard.Elsewhere)
	b.mustEnter("sales", shard.Duplicate)
	b.expect("sales")
}

func TestNobodyActsOnAChangeThatIsNotConfirmed(t *testing.T) {
	a, b := newRegions(t)
	a.follower = nil
	for _, name := range []string{"lost", "next"} {
		if _, err := a.enter(name); !errors.Is(err, group.ErrIndefinite) {
			t.Errorf("job %s without a quorum: %v", name, err)
		}
	}
	if a.expect(); a.record().Last != b.record().Last+1 {
		t.Errorf("the log ends at %d, and not with the first job", a.record().Last)
	}
	b.takeOver(a)
	b.mustEnter("sales", shard.Applied)
	b.mustEnter("tips", shard.Applied)
	a.append(a.record().Affirm(a.record().Last, b.record().Promised).Write)
	a.expect("sales", "tips")
}

func TestAnOwnerWithoutALeaseChangesNothing(t *testing.T) {
	a, _ := newRegions(t)
	a.standing.Writes = false
	if _, err := a.enter("sales"); !errors.Is(err, group.ErrUnavailable) || errors.Is(err, group.ErrIndefinite) || !a.record().Unwritten() {
		t.Errorf("%v, and the log ends at %d", err, a.record().Last)
	}
}

func TestEntriesThatTheLogLacksAreOfferedToTheOwner(t *testing.T) {
	a, b := newRegions(t)
	a.standing = owner.Standing{Bypasses: true}
	a.mustEnter("west", shard.Applied)
	b.takeOver(a)
	b.mustEnter("east", shard.Applied)
	a.expect("west")

	if lacking, _ := a.lacking(t.Context()); len(lacking) != 1 {
		t.Fatalf("the log is found to lack %+v", lacking)
	}
	ctx, stop := context.WithCancel(t.Context())
	a.o.Submit = func(ctx context.Context, c shard.Command) (shard.Result, error) {
		defer stop()
		return b.Enter(ctx, c)
	}
	a.Offer(ctx)
	b.expect("east", "west")
	a.append(a.record().Affirm(a.record().Last, b.record().Promised).Write)
	a.expect("east", "west")
	if lacking, _ := a.lacking(t.Context()); len(lacking) > 0 {
		t.Errorf("the log still lacks %+v", lacking)
	}
}

func TestCopiedEntriesEnterTheLogBeforeTheFirstNewOne(t *testing.T) {
	a, b := newRegions(t)
	a.apply(&catalog.JobApply{Epoch: uint64(a.record().Promised), Name: "old"})
	a.mustEnter("new", shard.Applied)
	b.takeOver(a)
	b.expect("new", "old")
}

func TestAChangeOfSeveralRowsCountsWholeOrNotAtAll(t *testing.T) {
	a, b := newRegions(t)
	large := &catalog.JobApply{Name: "large", File: []byte(strings.Repeat("x", catalog.MaxFile))}
	a.failAt = 2
	if _, err := a.Enter(t.Context(), large); err == nil {
		t.Fatal("a change is acknowledged without its last row")
	}
	a.expect()
	a.mustEnter("small", shard.Applied)
	if result, err := a.Enter(t.Context(), large); err != nil || result.Code != shard.Applied {
		t.Fatal(result, err)
	}
	b.takeOver(a)
	b.expect("large", "small")
}
