package shard

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/region/internal/state/members"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/internal/state/seals"
	"github.com/watershed-db/watershed/region/internal/state/tables"
)

// Untold lists the commands that tell the shard what a registry says beside jobs, where that has changed since the shard was told.
func (s *State) Untold(r *registry.Registry) (list []Command) {
	if registry.Earlier(s.tables.Told.At(), r.TableAt()) {
		if r.Copied() {
			list = append(list, tables.NewTell(r))
		} else {
			list = append(list, tables.NewUpdate(r))
		}
	}
	if s.regions.Before(r.RegionAt()) {
		list = append(list, members.NewTell(r))
	}
	if s.seals.Before(r.SealAt()) {
		list = append(list, seals.NewTell(r))
	}
	for i, k := range registry.Tells {
		if t := k.After(s.tells[i], r); t != nil {
			list = append(list, t)
		}
	}
	return list
}

// TellAll lists the commands that tell a shard all that a registry says beside jobs.
func TellAll(r *registry.Registry) []Command { return newState().Untold(r) }

// LastTell returns the latest command of a type in registry.Tells that a shard has applied, an empty one if there was none.
func LastTell[T registry.Tell](s *State) T {
	for _, t := range s.tells {
		if last, ok := t.(T); ok {
			return last
		}
	}
	panic(fmt.Sprintf("%T is not in registry.Tells", *new(T)))
}

// tell stores a command of the kind registry.Tells[i], unless the shard has a later one.
func (a *applier) tell(i int, c registry.Tell) {
	if !registry.Earlier(a.st.tells[i].AsOf(), c.AsOf()) {
		a.end(Duplicate, "")
		return
	}
	before := *a.st
	a.st.tells = slices.Clone(a.st.tells)
	a.st.tells[i] = c
	if lineages, ok := c.(*registry.TellLineages); ok {
		a.followShelf(lineages)
		a.followTimelines(&before)
		a.followSeams(&before)
	}
	a.Set(tellKey(registry.Tells[i]), c.AppendBody([]byte{registry.RecordVersion}))
	a.endHolds(&before)
	a.end(Applied, "")
}

func (l *loader) tells() {
	for i, k := range registry.Tells {
		l.scanName(tellKey(k), func(_, value *registry.Reader) {
			value.RecordVersion()
			l.st.tells[i].ReadBody(value)
		})
	}
}
