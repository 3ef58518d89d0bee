package shard

import (
	"bytes"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/region/internal/state/members"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/internal/state/seals"
	"github.com/watershed-db/watershed/region/internal/state/tables"
	"github.com/watershed-db/watershed/region/internal/state/verdict"
)

// Entering is a command by which the owner adds an entry to the registry. A flip holds all of them back.
type Entering interface {
	Command
	// SetEpoch names the epoch by which the region owns the registry.
	SetEpoch(epoch uint64)
}

func (c *JobApply) SetEpoch(epoch uint64)        { c.Epoch = epoch }
func (c *JobDelete) SetEpoch(epoch uint64)       { c.Epoch = epoch }
func (c *RegisterTable) SetEpoch(epoch uint64)   { c.Epoch = epoch }
func (c *UnregisterTable) SetEpoch(epoch uint64) { c.Epoch = epoch }
func (c *ChangeRegion) SetEpoch(epoch uint64)    { c.Epoch = epoch }
func (c *SealLog) SetEpoch(epoch uint64)         { c.Epoch = epoch }

// JobApplyTagged is a JobApply whose job gets a tag, if it is a new one.
type JobApplyTagged struct {
	JobApply
	Tag registry.Tag
}

func (c *JobApplyTagged) AppendBody(b []byte) []byte {
	return append(c.JobApply.AppendBody(b), c.Tag[:]...)
}

func (c *JobApplyTagged) ReadBody(r *registry.Reader) {
	c.JobApply.ReadBody(r)
	c.Tag = r.Tag()
}

// RegisterTable adds a table to the registry. It is accepted only in the region that owns shard 0.
type RegisterTable struct {
	Epoch uint64 // of the owner
	File  []byte
	Def   table.Def // what the file says
}

// UnregisterTable removes a table from the registry, with all its values.
type UnregisterTable struct {
	Epoch uint64
	Name  string
}

func (c *RegisterTable) AppendBody(b []byte) []byte {
	return registry.AppendTable(wire.AppendBytes(appendUvarint(b, c.Epoch), c.File), c.Def)
}

func (c *RegisterTable) ReadBody(r *registry.Reader) {
	c.Epoch, c.File, c.Def = r.Uvarint(), r.Bytes(table.MaxFileBytes), r.Table()
}

func (c *UnregisterTable) AppendBody(b []byte) []byte {
	return wire.AppendBytes(appendUvarint(b, c.Epoch), c.Name)
}

func (c *UnregisterTable) ReadBody(r *registry.Reader) {
	c.Epoch, c.Name = r.Uvarint(), r.Text(registry.MaxName)
}

// holdsRegistry ends the command unless this shard holds the registry.
func (a *applier) holdsRegistry() bool {
	if a.cfg.Shard != 0 {
		a.end(Malformed, "the registry is on shard 0")
	}
	return a.cfg.Shard == 0
}

// ownsRegistry ends the command unless this shard and region write the registry. It takes the command so that only an
// Entering one compiles.
func (a *applier) ownsRegistry(Entering) bool {
	if a.holdsRegistry() && !a.st.Owns() {
		a.end(Elsewhere, "another region owns the registry")
	}
	return a.cfg.Shard == 0 && a.st.Owns()
}

func (a *applier) enter(r *registry.Registry, e registry.Entry) {
	r.Enter(e)
	a.Set(entryKey(e.Position), e.AppendTo(nil))
}

// entered appends a registry entry and ends the command.
func (a *applier) entered(r *registry.Registry, e registry.Entry) {
	a.enter(r, e)
	a.res.Generation = e.Generation
	a.end(Applied, "")
}

func (a *applier) jobApply(c *JobApply, tag registry.Tag) {
	if !a.ownsRegistry(c) {
		return
	}
	r := a.editRegistry()
	e := r.Next(c.Epoch, registry.JobAdded)
	e.Name, e.File, e.Meaning, e.Pinned, e.Tag = c.Name, bytes.Clone(c.File), c.Meaning, c.Pinned, tag
	if live, ok := r.Job(c.Name); ok {
		a.res.Generation = live.Generation
		switch {
		case live.Meaning != c.Meaning:
			a.end(Refused, "the job's meaning has changed")
			return
		case bytes.Equal(live.File, c.File):
			a.end(Duplicate, "")
			return
		}
		e.Op, e.Generation, e.Pinned = registry.JobUpdated, live.Generation, registry.Updated(live.Pinned, c.Pinned)
		if !mutant.On("tag-changes-with-the-file") {
			e.Tag = live.Tag
		}
	}
	a.entered(r, e)
}

func (a *applier) jobDelete(c *JobDelete) {
	if !a.ownsRegistry(c) {
		return
	}
	r := a.editRegistry()
	live, ok := r.Job(c.Name)
	if !ok {
		a.end(Duplicate, "there is no such job")
		return
	}
	live.Epoch, live.Position, live.Op, live.File = c.Epoch, r.Position()+1, registry.JobDeleted, nil
	a.entered(r, live)
}

func (a *applier) sourcesDecided(c *SourcesDecided) {
	if !a.holdsRegistry() {
		return
	}
	r := a.editRegistry()
	list, known := slices.Clone(r.Decided(c.Generation)), len(r.Decided(c.Generation))
	var mismatched []crdt.Source
	for _, d := range c.Sources {
		i, ok := slices.BinarySearchFunc(list, d.Source, registry.Decided.Compare)
		switch {
		case d.Source.Region != a.cfg.Self:
			a.end(Malformed, "%v is not of this region", d.Source)
			return
		case !ok:
			list = slices.Insert(list, i, d)
		case list[i].Point != d.Point:
			mismatched = append(mismatched, d.Source)
			a.res.Points = append(a.res.Points, list[i].SourcePoint)
		}
	}
	switch {
	case !slices.ContainsFunc(r.Jobs(), func(e registry.Entry) bool { return e.Generation == c.Generation }):
		a.unknown()
	case len(mismatched) > 0:
		a.end(Mismatch, "begun at another point")
		a.res.Sources = mismatched
	case len(list) == known:
		a.end(Duplicate, "")
	default:
		r.Decide(c.Generation, list)
		for _, d := range list { // one that was there stays as it was decided
			a.Set(decidedKey(c.Generation, &d.Source), d.AppendTo(nil))
		}
		a.end(Applied, "")
	}
}

func (a *applier) sourceStopped(c *SourceStopped) {
	if !a.holdsRegistry() {
		return
	}
	r := a.editRegistry()
	list := slices.Clone(r.Stopped(c.Generation))
	i, ok := slices.BinarySearchFunc(list, c.Source, registry.Stopped.Compare)
	if ok {
		a.end(Duplicate, "")
		return
	}
	r.Stop(c.Generation, slices.Insert(list, i, registry.Stopped{Source: c.Source, Reason: c.Reason}))
	a.Set(stoppedKey(c.Generation, &c.Source), []byte(c.Reason))
	a.end(Applied, "")
}

func (a *applier) sourceResumed(c *SourceResumed) {
	if !a.holdsRegistry() {
		return
	}
	if a.st.seals.Held(registry.LogOf(c.Source)) && !mutant.On("resumed-under-a-seal") {
		a.end(Refused, "a seal of %v was proposed", registry.LogOf(c.Source))
		return
	}
	r := a.editRegistry()
	left := slices.DeleteFunc(slices.Clone(r.Stopped(c.Generation)), func(x registry.Stopped) bool { return x.Source == c.Source })
	if len(left) == len(r.Stopped(c.Generation)) {
		a.end(Duplicate, "")
		return
	}
	r.Stop(c.Generation, left)
	a.Set(stoppedKey(c.Generation, &c.Source), nil)
	a.end(Applied, "")
}

func (a *applier) tableApply(c *RegisterTable) {
	if !a.ownsRegistry(c) {
		return
	}
	r := a.st.registry
	live, there := r.Table(c.Def.Name)
	switch {
	case there && live.Table != c.Def:
		a.res.Generation = live.Generation
		a.end(Refused, "the table's meaning has changed")
	case there:
		a.res.Generation = live.Generation
		a.end(Duplicate, "")
	case len(r.Tables()) >= tables.MaxLive:
		a.end(Refused, "there are %d tables, and no more may be", tables.MaxLive)
	default:
		r = a.editRegistry()
		e := r.Next(c.Epoch, registry.TableAdded)
		e.Name, e.File, e.Table = c.Def.Name, bytes.Clone(c.File), c.Def
		a.entered(r, e)
	}
}

func (a *applier) tableDrop(c *UnregisterTable) {
	if !a.ownsRegistry(c) {
		return
	}
	live, ok := a.st.registry.Table(c.Name)
	if !ok {
		a.end(Duplicate, "there is no such table")
		return
	}
	r := a.editRegistry()
	live.Epoch, live.Position, live.Op, live.File = c.Epoch, r.Position()+1, registry.TableDropped, nil
	a.entered(r, live)
}

// Untold lists the commands that tell the shard what a registry says of tables, regions, seals and verdicts, where that has changed since the
// shard was told.
func (s *State) Untold(r *registry.Registry) (list []Command) {
	if registry.Earlier(s.tables.Told.At(), r.TableAt()) {
		list = append(list, tables.NewTell(r))
	}
	if s.regions.Before(r.RegionAt()) {
		list = append(list, members.NewTell(r))
	}
	if s.seals.Before(r.SealAt()) {
		list = append(list, seals.NewTell(r))
	}
	if s.verdicts.Lacks(r) {
		list = append(list, verdict.NewTell(r))
	}
	return list
}

// TellAll lists the commands that tell a shard all that a registry says of tables, regions and seals.
func TellAll(r *registry.Registry) []Command { return newState().Untold(r) }
