package catalog

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace/table"
)

// side is one owner's catalog.
type side struct {
	*Catalog
	t      *testing.T
	epoch  uint64
	random *rand.Rand
}

func newSide(t *testing.T) *side {
	return &side{Catalog: New(), t: t, epoch: 1<<16 | 1, random: rand.New(rand.NewPCG(1, 2))}
}

// fork returns another owner with the same entries.
func (s *side) fork(epoch uint64) *side {
	other := *s
	other.epoch = epoch
	return &other
}

func (s *side) try(c Command) (crdt.GenerationID, error) {
	c.Raise(s.epoch)
	entries, about, err := Writer{Nonce: s.random.Uint32()}.Decide(c, s.Catalog, Deployment{Shards: deployedShards})
	s.take(entries)
	return about, err
}

func (s *side) must(c Command) crdt.GenerationID {
	s.t.Helper()
	about, err := s.try(c)
	if err != nil {
		s.t.Fatalf("%T: %v", c, err)
	}
	return about
}

// take merges entries as another region would get them.
func (s *side) take(entries []Entry) {
	s.t.Helper()
	var sent Merge
	r := Reader{wire.Reader{B: (&Merge{entries}).AppendBody(nil)}}
	if sent.ReadBody(&r); r.Done() != nil {
		s.t.Fatal(r.Err)
	}
	s.Catalog, _ = s.Merged(sent.Entries)
}

func meet(a, b *side) {
	a.take(b.All())
	b.take(a.All())
}

func applying(name, file string) *JobApply { return &JobApply{Name: name, File: []byte(file)} }

func counter(name string) *RegisterTable {
	return &RegisterTable{Def: table.Def{Name: name, Type: table.Counter, MaxBytes: 1}}
}

func (s *side) pausing(name string) Command {
	l, _ := s.Lineage(name)
	l = l.Clone()
	l.SetRate(nil, 0)
	return &SetLineage{Lineage: l}
}

// replace gives a job a second generation, and deletes the first.
func (s *side) replace(name, file string) crdt.GenerationID {
	s.t.Helper()
	l, _ := s.Lineage(name)
	old := l.Serving()
	next := Generation{Number: old.Number + 1, Name: fmt.Sprint(name, "-v", old.Number+1), Rate: Unlimited}
	l.Generations = append(slices.Clone(l.Generations), next)
	id := s.must(&JobBegin{JobApplyTagged{JobApply: *applying(next.Name, file)}, l})
	l, _ = s.Lineage(name)
	l.Timeline = Timeline{{crdt.MinTime, id}}
	s.must(&SetLineage{Lineage: l.Without(old.ID)})
	return id
}

func (s *side) file(name string) string {
	e, _ := s.Serving(name)
	return string(e.File)
}

func (s *side) onlyConflict() Conflict {
	s.t.Helper()
	open := s.OpenConflicts()
	if len(open) != 1 {
		s.t.Fatalf("the open conflicts are %+v", open)
	}
	return open[0]
}

func TestChangesOfDifferentJobsAndTablesAllSurviveAFork(t *testing.T) {
	us := newSide(t)
	us.must(applying("both", "1"))
	eu := us.fork(2<<16 | 2)
	us.must(applying("west", "w"))
	us.must(counter("hits"))
	us.must(&ChangeRegion{Region: "ap", Stage: Member})
	eu.must(applying("east", "e"))
	eu.must(eu.pausing("both"))
	meet(us, eu)
	for _, s := range []*side{us, eu} {
		_, hasTable := s.Table("hits")
		stage, _ := s.Region("ap")
		both, _ := s.Serving("both")
		if s.file("west") != "w" || s.file("east") != "e" || !hasTable || stage != Member || !s.Paused(both.Generation) || len(s.Conflicts()) > 0 {
			t.Errorf("jobs %+v, conflicts %+v", s.Jobs(), s.Conflicts())
		}
	}
}

func TestOfTwoVersionsOneStandsAndTheOtherKeepsItsState(t *testing.T) {
	us := newSide(t)
	eu := us.fork(2<<16 | 2)
	lost, won := us.must(applying("sales", "us")), eu.must(applying("sales", "eu"))
	meet(us, eu)
	c := us.onlyConflict()
	if us.file("sales") != "eu" || c.Subject != "job sales" || string(c.Version.Jobs()[0].File) != "us" {
		t.Fatalf("%q stands beside %+v", us.file("sales"), c)
	}
	if shelved := us.Shelved(JobAdded); len(shelved) != 1 || shelved[0].Generation != lost || us.Gone(lost, "sales") || len(us.Unagreed().Purged) > 0 {
		t.Fatalf("shelved are %+v, and purgeable %x", shelved, us.Unagreed().Purged)
	}

	eu.must(&SettleConflict{ID: c.ID})
	if _, err := eu.try(&SettleConflict{ID: c.ID}); !errors.As(err, new(NoChange)) {
		t.Errorf("chosen again: %v", err)
	}
	if c = eu.onlyConflict(); eu.file("sales") != "us" || eu.Gone(won, "sales") || len(eu.Unagreed().Purged) > 0 {
		t.Fatalf("after the choice %q stands beside %+v", eu.file("sales"), c)
	}

	eu.must(&SettleConflict{ID: c.ID, Discard: true, Reason: "tried"})
	if c, _ = eu.Conflict(c.ID); eu.file("sales") != "us" || c.Reason != "tried" || len(eu.OpenConflicts()) > 0 || eu.Gone(won, "sales") {
		t.Fatalf("after discarding %q stands beside %+v", eu.file("sales"), c)
	}
	eu.must(&Agree{Agreement: eu.Unagreed()})
	if !eu.Gone(won, "sales") || eu.Gone(lost, "sales") {
		t.Error("the purge has not dropped just the discarded version")
	}
}

func TestOldDisksDoNotUndoWhatAllRegionsHaveRun(t *testing.T) {
	for _, purged := range []bool{false, true} {
		eu := newSide(t)
		first := eu.must(applying("sales", "1"))
		old := eu.fork(9<<16 | 1)
		second := eu.replace("sales", "2")
		agreement := Agreement{Versions: eu.Unagreed().Versions}
		if purged { // that alone must decide it
			agreement = Agreement{Purged: []crdt.GenerationID{first}}
		}
		eu.must(&Agree{Agreement: agreement})
		old.must(old.pausing("sales"))
		meet(old, eu)
		if serving, _ := old.Serving("sales"); serving.Generation != second || old.Gone(first, "sales") != purged {
			t.Errorf("purged %v: %+v serves", purged, serving)
		}
		if _, err := eu.try(&SettleConflict{ID: eu.onlyConflict().ID}); (err != nil) != purged {
			t.Errorf("purged %v: choosing the old version: %v", purged, err)
		}
	}
}

func TestTheLaterOwnersVersionStandsUnlessAllRegionsHadTheOther(t *testing.T) {
	us := newSide(t)
	us.must(applying("sales", "1"))
	us.must(&Agree{Agreement: us.Unagreed()})
	eu := us.fork(2<<16 | 2)
	us.replace("sales", "us")
	eu.must(applying("sales", "eu"))
	if meet(us, eu); us.file("sales") != "eu" {
		t.Errorf("the version of %s stands", us.file("sales"))
	}
}

func TestTheSameChangeOnBothSidesIsNoConflict(t *testing.T) {
	us := newSide(t)
	us.must(applying("sales", "1"))
	eu := us.fork(2<<16 | 2)
	us.must(us.pausing("sales"))
	eu.must(eu.pausing("sales"))
	meet(us, eu)
	eu.must(&JobDelete{Name: "sales"})
	if len(us.Conflicts())+len(eu.Conflicts()) > 0 {
		t.Errorf("the conflicts are %+v and %+v", us.Conflicts(), eu.Conflicts())
	}
}

func TestAnEditThatChangesNothingDisplacesNoCommand(t *testing.T) {
	us := newSide(t)
	us.must(applying("sales", "1"))
	us.replace("sales", "2")
	eu := us.fork(2<<16 | 2)
	us.must(us.pausing("sales"))
	same, _ := eu.Lineage("sales")
	eu.must(&SetLineage{Lineage: same})
	meet(us, eu)
	if l, _ := eu.Lineage("sales"); l.Serving().Rate != 0 || len(eu.Conflicts()) > 0 {
		t.Errorf("the job has the rate %d, and the conflicts are %+v", l.Serving().Rate, eu.Conflicts())
	}
}

func TestAForkDoesNotRestateTheCatalogAtChangesOfOtherJobs(t *testing.T) {
	us := newSide(t)
	us.must(applying("sales", "1"))
	eu := us.fork(2<<16 | 2)
	us.replace("sales", "2")
	eu.replace("sales", "3")
	meet(us, eu)
	eu.must(&Agree{Agreement: eu.Unagreed()})
	before := eu.sealAt
	eu.must(applying("visits", "1"))
	eu.must(&Agree{Agreement: eu.Unagreed()})
	if eu.sealAt != before {
		t.Error("shards are told everything again")
	}
}

func TestOnlyAPurgeDropsWhatWasDeleted(t *testing.T) {
	s := newSide(t)
	job, hits := s.must(applying("sales", "1")), s.must(counter("hits"))
	elsewhere := s.fork(1<<16 | 1).must(applying("other", "1"))
	s.must(&JobDelete{Name: "sales"})
	s.must(&UnregisterTable{Name: "hits"})
	if _, live := s.Serving("sales"); live || s.Gone(job, "sales") || s.Gone(elsewhere, "other") || len(s.GoneTables()) > 0 {
		t.Fatal("something is gone before the purge")
	}
	s.must(&Agree{Agreement: s.Unagreed()})
	if !s.Gone(job, "sales") || s.Gone(elsewhere, "other") || !slices.Equal(s.GoneTables(), []crdt.GenerationID{hits}) {
		t.Error("the purge has not dropped just what was deleted")
	}
}

func TestARegionThatIsNotRaisedTakesNoNewJobForADeletedOne(t *testing.T) {
	copied := New()
	placed(t, copied, askingFor("before", 0))
	raised := newSide(t)
	raised.Catalog = copied.Clone()
	added := raised.must(applying("new", "1"))
	placed(t, copied, &JobApply{Epoch: 7<<16 | 2, Name: "after"})
	if copied.Gone(added, "new") {
		t.Error("the job counts as deleted after a takeover")
	}
	raised.take(copied.All())
	if len(raised.Jobs()) != 3 || raised.Copied() {
		t.Errorf("the jobs are %+v", raised.Jobs())
	}
}

// told is all that shards are told of a catalog, and its stamps.
func told(r *Catalog) (parts [][]byte, stamps []crdt.GenerationID) {
	var tables []byte
	for _, e := range append(r.Tables(), r.Shelved(TableAdded)...) {
		tables = append(tables, e.Generation[:]...)
	}
	slices.Sort(tables) // shards keep a shelved table like a live one
	parts = [][]byte{AppendIDs(tables, r.GoneTables()), fmt.Append(nil, r.Regions())}
	stamps = []crdt.GenerationID{crdt.GenerationID(r.TableAt()), r.RegionAt()}

	lineages := new(TellLineages)
	lineages.Fill(r, crdt.GenerationID{})
	for _, e := range r.All() { // a purged generation may stay in a shard's list
		if e.Op == JobAdded && r.Gone(e.Generation, e.Name) && Drawn(e.ID()) {
			lineages.Shelved = append(lineages.Shelved, e.Generation)
		}
	}
	slices.SortFunc(lineages.Shelved, compareIDs)
	return append(parts, lineages.AppendBody(nil)), append(stamps, r.ChangedAt(JobSet))
}

func (s *side) anyCommand() Command {
	name := string(rune('a' + s.random.IntN(3)))
	switch n := s.random.IntN(9); {
	case n < 2:
		return applying(name, fmt.Sprint(s.random.IntN(3)))
	case n == 2 && s.file(name) != "":
		return s.pausing(name)
	case n == 3:
		return &JobDelete{Name: name}
	case n == 4:
		return counter(name)
	case n == 5:
		return &UnregisterTable{Name: name}
	case n == 6:
		return &ChangeRegion{Region: crdt.RegionID(name), Stage: Stage(1 + s.random.IntN(3))}
	case n == 7 && len(s.Conflicts()) > 0:
		return &SettleConflict{ID: s.Conflicts()[s.random.IntN(len(s.Conflicts()))].ID, Discard: s.random.IntN(2) == 0}
	}
	return &Agree{}
}

func TestACatalogIsAFunctionOfItsEntriesThroughRandomForks(t *testing.T) {
	conflicts := 0
	for seed := range uint64(150) {
		first := newSide(t)
		first.random = rand.New(rand.NewPCG(seed, 0))
		sides := []*side{first, first.fork(1<<16 | 1), first.fork(2<<16 | 2)}
		for range 60 {
			s := sides[first.random.IntN(len(sides))]
			before, stampsBefore := told(s.Catalog)
			switch other := sides[first.random.IntN(len(sides))]; first.random.IntN(6) {
			case 0:
				s.take(other.All()[:first.random.IntN(int(other.Position())+1)])
			case 1:
				if lists.All(sides, func(x *side) bool {
					return s.Holds(x.Fingerprint(x.Position()), x.Position()) && x.Position() == s.Position()
				}) {
					_, _ = s.try(&Agree{Agreement: s.Unagreed()})
				}
			default:
				_, _ = s.try(s.anyCommand())
			}
			after, stamps := told(s.Catalog)
			for i, stamp := range stamps {
				if Earlier(stamp, stampsBefore[i]) || stamp == stampsBefore[i] && !bytes.Equal(before[i], after[i]) {
					t.Fatalf("seed %d: part %d has the stamp %x after %x", seed, i, stamp, stampsBefore[i])
				}
			}
		}
		meet(sides[0], sides[1])
		meet(sides[1], sides[2])
		meet(sides[0], sides[1])
		loaded, _ := New().Merged(first.All())
		for _, s := range sides {
			if !reflect.DeepEqual(s.Catalog, loaded) {
				t.Fatalf("seed %d: the same entries give\n%+v and\n%+v", seed, s.Catalog, loaded)
			}
		}
		for _, c := range loaded.OpenConflicts() {
			conflicts++
			if slices.ContainsFunc(c.uses, func(id crdt.GenerationID) bool { return slices.Contains(loaded.Unagreed().Purged, id) }) {
				t.Fatalf("seed %d: the state of %+v may be purged", seed, c)
			}
		}
	}
	if conflicts == 0 {
		t.Error("no seed has led to a conflict")
	}
}

func FuzzMergedEntries(f *testing.F) {
	entries, _, _ := Writer{Nonce: 1}.Decide(applying("a", "1"), New(), Deployment{})
	f.Add((&Merge{entries}).AppendBody(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		var c Merge
		r := Reader{wire.Reader{B: b}}
		if c.ReadBody(&r); r.Done() != nil {
			return
		}
		merged, added := New().Merged(c.Entries)
		if merged.Position() != uint64(len(added)) {
			t.Errorf("%d entries of %d", merged.Position(), len(added))
		}
	})
}
