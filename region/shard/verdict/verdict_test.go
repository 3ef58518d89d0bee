package verdict

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

var source = crdt.Source{Region: "a", Topic: "t"}

// withAJob returns a catalog that has one job, and its generation.
func withAJob() (*catalog.Catalog, crdt.GenerationID) {
	r := catalog.New()
	e := r.Next(1<<17, catalog.JobAdded)
	e.Name = "job"
	r.Enter(e)
	return r, e.Generation
}

// enter returns the catalog after a verdict, whose entry goes through its encoding.
func enter(t testing.TB, r *catalog.Catalog, epoch uint64, v catalog.Verdict) (*catalog.Catalog, error) {
	e, err := (&catalog.EnterVerdict{Epoch: epoch, Verdict: v}).Entry(r, catalog.Deployment{})
	if err != nil {
		return r, err
	}
	if e, err = catalog.DecodeEntry(e.AppendTo(nil)); err != nil {
		t.Fatal(err)
	}
	r = r.Clone()
	r.Enter(e)
	return r, nil
}

// model is a deployment in which everything is late: workers, shards and hearings each go by the catalog as it was at some time. The function
// answers any record on some machines, and cases are opened about any record.
type model struct {
	t       *testing.T
	rand    *rand.Rand
	id      crdt.GenerationID
	epoch   uint64
	history []*catalog.Catalog // all that it has been
	shards  []*modelShard      // of all regions
	hearing []*hearing
}

type modelShard struct {
	told  *catalog.TellVerdicts
	fates string // by offset: 'a' for an answer, 'p' for passed over
}

func (s *modelShard) point() crdt.Point {
	return crdt.Point{Offset: int64(len(s.fates)), Passed: uint32(strings.Count(s.fates, "p"))}
}

func (s *modelShard) tell(r *catalog.Catalog) {
	if next, ok := catalog.Tells[0].After(s.told, r).(*catalog.TellVerdicts); ok {
		s.told = next
	}
}

// hearing asks one shard after the other.
type hearing struct {
	catalog *catalog.Catalog
	verdict catalog.Verdict
	order   []int
	points  []crdt.Point
}

const modelRecords = 8

func (m *model) now() *catalog.Catalog { return m.history[len(m.history)-1] }

func (m *model) lately() *catalog.Catalog {
	return m.history[max(0, len(m.history)-1-m.rand.IntN(4))]
}

func (m *model) enter(v catalog.Verdict) {
	if r, err := enter(m.t, m.now(), m.epoch, v); err == nil {
		m.history = append(m.history, r)
	}
}

func (m *model) step() {
	s := m.shards[m.rand.IntN(len(m.shards))]
	switch n := m.rand.IntN(100); {
	case n < 8:
		m.enter(catalog.Verdict{Generation: m.id, Source: source, Offset: m.rand.Int64N(modelRecords), Finding: catalog.Open})
	case n < 18:
		r := m.lately()
		for _, v := range r.Verdicts() {
			if v.Finding == catalog.Open {
				m.hearing = append(m.hearing, &hearing{catalog: r, verdict: v, order: m.rand.Perm(len(m.shards))})
			}
		}
	case n < 70 && len(m.hearing) > 0:
		m.hear(m.rand.IntN(len(m.hearing)))
	case n < 70:
	case n < 80:
		s.tell(m.lately())
	case n < 92:
		m.advance(s)
	case n < 96: // the state of another region's shard is installed
		if from := m.shards[m.rand.IntN(len(m.shards))]; strings.HasPrefix(from.fates, s.fates) {
			s.fates = from.fates
		}
	default:
		m.takeOver()
	}
}

func (m *model) hear(i int) {
	h := m.hearing[i]
	if len(h.order) > 0 {
		s := m.shards[h.order[0]]
		s.tell(h.catalog)
		h.order, h.points = h.order[1:], append(h.points, s.point())
		return
	}
	h.verdict.Finding = Decide(h.catalog, h.verdict, h.points)
	m.enter(h.verdict)
	m.hearing = slices.Delete(m.hearing, i, i+1)
}

// advance has a worker that knows some catalog continue from a shard's point.
func (m *model) advance(s *modelShard) {
	next, known := modelShard{fates: s.fates}, m.lately().Verdicts()
	for n := 1 + m.rand.IntN(2); n > 0 && len(next.fates) < modelRecords; n-- {
		fate := "a"
		if slices.ContainsFunc(known, func(v catalog.Verdict) bool {
			return v.Offset == int64(len(next.fates)) && v.Finding == catalog.Passed
		}) {
			fate = "p"
		}
		next.fates += fate
	}
	if Bars(s.told, m.id, &crdt.Range{Source: source, From: s.point().Mark(), To: next.point()}) == "" {
		s.fates = next.fates
	}
}

// takeOver gives the catalog an owner that lacks the last entry. It has every entry that all regions have.
func (m *model) takeOver() {
	r := m.now()
	last := r.After(r.Position() - 1)[0]
	if last.Op != catalog.VerdictEntered || !slices.ContainsFunc(m.shards, func(s *modelShard) bool { return catalog.Earlier(s.told.At, last.Generation) }) {
		return
	}
	m.epoch += 1 << 16
	kept := r.After(0)[:r.Position()-1]
	r = catalog.New()
	for _, e := range kept {
		r.Enter(e)
	}
	r.Enter(r.Next(m.epoch, catalog.JobDeleted)) // of no job: its first entry
	m.history = append(m.history, r)
}

// TestARecordHasOneFateEverywhere, whoever is late and whichever entries are taken back.
func TestARecordHasOneFateEverywhere(t *testing.T) {
	long.Test(t, "it plays many random histories")
	findings := map[catalog.Finding]int{}
	for seed := range uint64(4000) {
		r, id := withAJob()
		m := &model{t: t, rand: rand.New(rand.NewPCG(seed, 0)), id: id, epoch: 1 << 17, history: []*catalog.Catalog{r}}
		for range 3 {
			m.shards = append(m.shards, &modelShard{told: &catalog.TellVerdicts{}})
		}
		for range 200 {
			m.step()
		}
		longest := slices.MaxFunc(m.shards, func(a, b *modelShard) int { return len(a.fates) - len(b.fates) }).fates
		for _, s := range m.shards {
			if !strings.HasPrefix(longest, s.fates) {
				t.Fatalf("seed %d: one shard has taken %s, another %s", seed, longest, s.fates)
			}
		}
		for _, v := range m.now().Verdicts() {
			findings[v.Finding]++
			if v.Finding != catalog.Open && v.Offset < int64(len(longest)) && (longest[v.Offset] == 'p') != (v.Finding == catalog.Passed) {
				t.Fatalf("seed %d: shards have taken %s, and offset %d is %s", seed, longest, v.Offset, v.Finding)
			}
		}
	}
	if findings[catalog.Passed] < 1000 || findings[catalog.Dismissed] < 1000 {
		t.Errorf("too little was tried: %v", findings)
	}
}

// TestABrokenProcessorGetsNoMoreVerdicts: ten an hour for each source, one at a time.
func TestABrokenProcessorGetsNoMoreVerdicts(t *testing.T) {
	r, id := withAJob()
	open := func(s crdt.Source, offset int64, at time.Duration) (err error) {
		r, err = enter(t, r, 1<<17, catalog.Verdict{Generation: id, Source: s, Offset: offset, Finding: catalog.Open, Time: at.Milliseconds()})
		return err
	}
	for i := range int64(catalog.MaxVerdictsPerHour) {
		if err := open(source, i, time.Duration(i)*time.Minute); err != nil {
			t.Fatal(err)
		}
		if again, other := open(source, i, 0), open(source, i+1, 0); !errors.Is(again, catalog.NoChange{}) || !strings.Contains(fmt.Sprint(other), "must first agree") {
			t.Fatalf("the same again: %v; another one: %v", again, other)
		}
		v := r.VerdictsOf(id)[i]
		v.Finding = catalog.Passed
		r, _ = enter(t, r, 1<<17, v)
	}
	if err := open(source, 99, 59*time.Minute); !strings.Contains(fmt.Sprint(err), "considered broken") {
		t.Errorf("one more: %v", err)
	}
	if err := errors.Join(open(crdt.Source{Region: "b", Topic: "t"}, 99, 59*time.Minute), open(source, 98, 61*time.Minute)); err != nil {
		t.Errorf("of another source, and an hour later: %v", err)
	}
}

func FuzzTell(f *testing.F) {
	f.Add((&catalog.TellVerdicts{Verdicts: []catalog.Verdict{{Source: source, Offset: 3, Finding: catalog.Open, Reason: "x"}}}).AppendBody(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		var c catalog.TellVerdicts
		r := catalog.Reader{Reader: wire.Reader{B: b}}
		if c.ReadBody(&r); r.Done() == nil && !slices.Equal(c.AppendBody(nil), b) {
			t.Errorf("%x is written as %x", b, c.AppendBody(nil))
		}
	})
}
