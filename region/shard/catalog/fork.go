package catalog

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
)

// The entries about one job or table form a tree, by what each Follows. It branches only if two owners have changed it without knowing
// of each other. Each leaf is then a version, and one of them stands.

// subject is the job or table that an entry changes, such as "job sales". It is "" for entries that can't conflict.
type subject string

// generationSuffix ends the names of later generations. A job may have such a name too, so it shares a subject with the job whose
// generation it could displace.
var generationSuffix = regexp.MustCompile(`(-v[0-9]+)+$`)

func (e Entry) subject() subject {
	switch e.Op {
	case JobAdded, JobUpdated, JobDeleted, JobSet:
		return subject("job " + generationSuffix.ReplaceAllLiteralString(e.Name, ""))
	case TableAdded, TableDropped:
		return subject("table " + e.Name)
	case VersionChosen, VersionDiscarded:
		return subject(e.Name)
	}
	return ""
}

// version is a job or table as one side of a fork has left it.
type version struct {
	entries []Entry             // from the first
	states  []xxh3.Uint128      // a hash of the job or table before the first entry, and after each
	result  *Catalog            // of the entries alone
	shared  crdt.GenerationID   // its last entry that all regions have had, or that an operator has chosen
	lacking bool                // a generation or table of it was purged
	uses    []crdt.GenerationID // its live generations, or its table
	idle    bool                // it has changed nothing since it parted from a version that has
}

func (v *version) tip() Entry { return v.entries[len(v.entries)-1] }

// history is a set of entries, and what their agreements say.
type history struct {
	byID           map[crdt.GenerationID]Entry
	agreed, purged map[crdt.GenerationID]bool
}

func historyOf(all []Entry) history {
	h := history{make(map[crdt.GenerationID]Entry, len(all)), map[crdt.GenerationID]bool{}, map[crdt.GenerationID]bool{}}
	for _, e := range all {
		h.byID[e.ID()] = e
		a := e.agreement()
		for _, id := range a.Versions {
			h.agreed[id] = true
		}
		for _, id := range a.Purged {
			h.purged[id] = true
		}
	}
	return h
}

// versionAt returns the version that ends with an entry.
func (h history) versionAt(tip Entry) *version {
	v := &version{result: New()}
	for e, ok := tip, true; ok; e, ok = h.byID[e.Follows] {
		v.entries = append(v.entries, e)
	}
	slices.Reverse(v.entries)
	v.states = append(v.states, v.result.state())
	for _, e := range v.entries {
		e.Position = v.result.Position() + 1
		v.result.Enter(e)
		v.states = append(v.states, v.result.state())
		if h.agreed[e.ID()] || e.Op == VersionChosen {
			v.shared = e.ID()
		}
	}
	for _, e := range slices.Concat(v.result.Jobs(), v.result.Tables()) {
		v.uses = append(v.uses, e.Generation)
		v.lacking = v.lacking || h.purged[e.Generation]
	}
	return v
}

// state returns a hash of the live jobs and tables, whichever entries have made them so. It leaves out the steps that an owner takes
// by itself on the way to a switch.
func (r *Catalog) state() xxh3.Uint128 {
	var b []byte
	for _, e := range slices.Concat(r.Jobs(), r.Tables()) {
		b = wire.AppendBytes(append(b, e.Generation[:]...), e.File)
	}
	for _, l := range r.Lineages() {
		l.At, l.Hold, l.Upstream = crdt.GenerationID{}, nil, crdt.GenerationID{}
		if l.Rescale != nil {
			l.Rescale = l.Rescale.outline()
		}
		b = l.AppendTo(b)
	}
	return xxh3.Hash128(b)
}

// outline returns what a Rescale is about, and whether it has switched or ended.
func (r *Rescale) outline() *Rescale {
	out := &Rescale{From: r.From, To: r.To, FromShards: r.FromShards, ToShards: r.ToShards, Phase: r.Phase}
	if r.Pending() {
		out.Phase = Copying
	}
	return out
}

// compareVersions puts the version that stands last. It is one that nobody has discarded, that has all its state, and that is not
// idle. Of those, it is the one that all regions have known last, and failing that the later owner's.
func compareVersions(a, b *version) int {
	usable := func(v *version) byte {
		return wire.Flag(v.tip().Op != VersionDiscarded, 4) | wire.Flag(!v.lacking, 2) | wire.Flag(!v.idle, 1)
	}
	return cmp.Or(cmp.Compare(usable(a), usable(b)), compareIDs(a.shared, b.shared), compareIDs(a.tip().ID(), b.tip().ID()))
}

// common counts the entries before two versions have parted.
func (v *version) common(other *version) (n int) {
	for n < min(len(v.entries), len(other.entries)) && v.entries[n].ID() == other.entries[n].ID() {
		n++
	}
	return n
}

// includes reports whether v has been in another version's state since they parted, as when both sides have paused the job.
func (v *version) includes(other *version) bool {
	return slices.Contains(v.states[v.common(other):], other.states[len(other.states)-1])
}

// changedAfter reports whether any entry after the first n has changed the state.
func (v *version) changedAfter(n int) bool {
	return slices.ContainsFunc(v.states[n:], func(s xxh3.Uint128) bool { return s != v.states[n] })
}

// forks says how the forks among some entries are resolved.
type forks struct {
	subjects  map[subject]bool           // that have several versions
	standing  map[crdt.GenerationID]bool // the entries of those of their versions that stand
	conflicts []Conflict                 // the other versions, by id
}

func findForks(all []Entry) forks {
	followed := map[crdt.GenerationID]bool{}
	for _, e := range all {
		followed[e.Follows] = true
	}
	tips := map[subject][]Entry{}
	for _, e := range all {
		if s := e.subject(); s != "" && !followed[e.ID()] {
			tips[s] = append(tips[s], e)
		}
	}

	h := historyOf(all)
	f := forks{subjects: map[subject]bool{}, standing: map[crdt.GenerationID]bool{}}
	for s, list := range tips {
		if len(list) > 1 {
			f.resolve(s, lists.Map(list, h.versionAt))
		}
	}
	slices.SortFunc(f.conflicts, func(a, b Conflict) int { return compareIDs(a.ID, b.ID) })
	return f
}

func (f *forks) resolve(s subject, versions []*version) {
	for _, v := range versions {
		v.idle = slices.ContainsFunc(versions, func(other *version) bool {
			n := v.common(other)
			return !v.changedAfter(n) && other.changedAfter(n)
		})
	}
	winner := slices.MaxFunc(versions, compareVersions)
	f.subjects[s] = true
	for _, e := range winner.entries {
		f.standing[e.ID()] = true
	}
	for _, v := range versions {
		if !winner.includes(v) {
			f.conflicts = append(f.conflicts, conflictOf(s, v, winner))
		}
	}
}
