package shard

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/members"
	"github.com/watershed-db/watershed/region/shard/seals"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// Untold lists the commands that tell the shard what a catalog says beside jobs, where that has changed since the shard was told.
func (s *State) Untold(r *catalog.Catalog) (list []Command) {
	if catalog.Earlier(s.tables.Told.At(), r.TableAt()) {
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
	for i, k := range catalog.Tells {
		if t := k.After(s.tells[i], r); t != nil {
			list = append(list, t)
		}
	}
	return list
}

// TellAll lists the commands that tell a shard all that a catalog says beside jobs.
func TellAll(r *catalog.Catalog) []Command { return newState().Untold(r) }

// LastTell returns the latest command of a type in catalog.Tells that a shard has applied, an empty one if there was none.
func LastTell[T catalog.Tell](s *State) T {
	for _, t := range s.tells {
		if last, ok := t.(T); ok {
			return last
		}
	}
	panic(fmt.Sprintf("%T is not in catalog.Tells", *new(T)))
}

// tell stores a command of the kind catalog.Tells[i], unless the shard has a later one.
func (a *applier) tell(i int, c catalog.Tell) {
	if !catalog.Earlier(a.st.tells[i].AsOf(), c.AsOf()) {
		a.end(Duplicate, "")
		return
	}
	before := *a.st
	a.st.tells = slices.Clone(a.st.tells)
	a.st.tells[i] = c
	if lineages, ok := c.(*catalog.TellLineages); ok {
		a.followShelf(lineages)
		a.followTimelines(&before)
		a.followSeams(&before)
	}
	a.Set(tellKey(catalog.Tells[i]), c.AppendBody([]byte{catalog.RecordVersion}))
	a.endHolds(&before)
	a.end(Applied, "")
}

func (l *loader) tells() {
	for i, k := range catalog.Tells {
		l.scanName(tellKey(k), func(_, value *catalog.Reader) {
			value.RecordVersion()
			l.st.tells[i].ReadBody(value)
		})
	}
}
