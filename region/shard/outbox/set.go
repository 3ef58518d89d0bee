package outbox

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
)

// Set is the outboxes of a generation, one for each outlet of its job. It also has the one that is always stored (see codec.go),
// which is Unused if the job lacks its outlet.
type Set []State

// NewSet returns the outboxes of a generation that has no outlet yet.
func NewSet() Set { return Set{New()} }

// Find returns the outbox of an outlet, nil if the job has no such outlet.
func (s Set) Find(outlet string) *State {
	for i := range s {
		if s[i].Outlet == outlet && !s[i].Unused {
			return &s[i]
		}
	}
	return nil
}

// Fit returns a set with an outbox for each of the outlets, as the command at index makes it. It removes the dirty rows of those
// that go. A new outlet gets all windows that the shard holds.
func (s Set) Fit(shard Shard, id crdt.GenerationID, outlets []string, index uint64) Set {
	for _, box := range s[1:] {
		if !slices.Contains(outlets, box.Outlet) {
			shard.Clear(keyspace.PrefixRange(box.key(id)))
			if box.marks != (changeMarks{}) {
				shard.Clear(keyspace.PrefixRange(box.records(id)))
			}
		}
	}
	fitted := Set{s[0]}
	for _, outlet := range outlets {
		switch box := s.Find(outlet); {
		case outlet == s[0].Outlet:
		case box != nil:
			fitted = append(fitted, *box)
		default:
			fitted = append(fitted, newFor(outlet, index))
		}
	}
	fitted.noteUse(outlets)
	return fitted
}

// Loaded completes a set that was read from the store with its dirty rows. outlets are those of the job.
func (s Set) Loaded(outlets []string) {
	s.noteUse(outlets)
	for i := range s {
		s[i].Note()
	}
}

func (s Set) noteUse(outlets []string) { s[0].Unused = !slices.Contains(outlets, s[0].Outlet) }

// newFor returns the outbox of an outlet that the command at index adds to a generation. Its plans count on from that index, so they
// lie above all plans of an earlier outlet of the same name, whose cursor the sink may still have.
func newFor(outlet string, index uint64) State {
	o := New()
	o.Outlet, o.Last, o.Feeder = outlet, index, feederOf(outlet, index)
	return o
}
