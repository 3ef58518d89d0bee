package shard

import (
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// command reads the line of a command; nil for an unknown one.
func (sc *scenario) command(verb string, a *args) Command {
	switch verb {
	case "job", "newjob", "update":
		return sc.generation(verb, a)
	case "drop":
		return &DropGeneration{a.generation()}
	case "sources": // sources G origin partition[:point]...
		c := &AddSources{Generation: a.generation(), Origin: crdt.RegionID(a.next())}
		c.Sources = a.points(string(c.Origin), a.words)
		return c
	case "advance": // advance G origin partition:from->to... slots=...
		return sc.advance(a)
	case "horizon":
		return &Horizon{a.generation(), a.int(a.next())}
	case "idle", "active": // idle G origin partition:point...
		c := &Idle{Generation: a.generation(), Idle: verb == "idle"}
		for _, sp := range a.points(a.next(), a.words) {
			c.Sources = append(c.Sources, SourceMark{sp.Source, sp.Point.Mark()})
		}
		return c
	case "reach": // reach unreachable=b excluded=g1:b
		c := &Reach{Unreachable: a.regions(a.named["unreachable"])}
		if g, regions, ok := strings.Cut(a.named["excluded"], ":"); ok {
			id := catalog.GenerationOf(1, uint64(a.int(strings.TrimPrefix(g, "g"))))
			c.Excluded = []Exclusion{{id, a.regions(regions)}}
		}
		return c
	case "plan": // plan G n to [partial]
		return &outbox.Batch{Generation: a.generation(), N: uint64(a.int(a.next())), To: a.int(a.next()), Partial: len(a.words) > 0}
	case "done": // done G n [index=i] end/key...
		c := &outbox.Done{Generation: a.generation(), N: uint64(a.int(a.next())), Index: sc.at}
		for _, w := range a.words {
			end, key, _ := strings.Cut(w, "/")
			c.Dirty = append(c.Dirty, outbox.DirtyRow{End: a.int(end), Key: keyOf(key)})
		}
		return c
	case "check":
		return newCheck(sc.m)
	}
	if c := sc.staging(verb, a); c != nil {
		return c
	}
	if c := sc.owned(verb, a); c != nil {
		return c
	}
	if c := sc.accountCommand(verb, a); c != nil {
		return c
	}
	if c := sealCommand(verb, a); c != nil {
		return c
	}
	if c := tableCommand(verb, a); c != nil {
		return c
	}
	return sc.catalog(verb, a)
}

func (sc *scenario) generation(verb string, a *args) Command {
	n := int(a.int(strings.TrimPrefix(a.next(), "g")))
	file := sc.jobOf(a)
	var pins []job.Pinned
	if verb == "newjob" {
		pins = []job.Pinned{{Name: plan.FilePin, Version: 1}}
	}
	j, err := job.Load("scenario", file, pins)
	if err != nil {
		a.t.Fatalf("job: %v", err)
	}
	if verb != "update" {
		sc.jobs[n] = j
		return &AddGeneration{ID: catalog.GenerationOf(1, uint64(n)), Name: "count", File: file, Meaning: j.Meaning(), Pinned: job.PinsOf(j)}
	}
	return &UpdateGeneration{catalog.GenerationOf(1, uint64(n)), file, j.Meaning(), false, false}
}

func (a *args) points(origin string, words []string) (list []crdt.SourcePoint) {
	for _, w := range words {
		p, at, _ := strings.Cut(w, ":")
		s := a.source(origin, p)
		list = append(list, crdt.SourcePoint{Source: s, Point: a.position(s, at)})
	}
	return list
}

func (sc *scenario) jobFor(id crdt.GenerationID) *plan.Plan {
	for n, j := range sc.jobs {
		if catalog.GenerationOf(1, uint64(n)) == id {
			return j
		}
	}
	j, err := job.Load("unknown", jobFile("{tumbling: 10ms}"), nil)
	if err != nil {
		sc.t.Fatal(err)
	}
	return j
}

func (sc *scenario) advance(a *args) Command {
	c := &Advance{}
	c.Generation, c.Origin = a.generation(), crdt.RegionID(a.next())
	for _, w := range a.words {
		p, rest, _ := strings.Cut(w, ":")
		from, to, _ := strings.Cut(rest, "->")
		s := a.source(string(c.Origin), p)
		c.Ranges = append(c.Ranges, crdt.Range{Source: s, From: a.position(s, from).Mark(), To: a.position(s, to)})
	}
	c.Deltas = a.deltas(sc.jobFor(c.Generation), a.named["slots"])
	if judged, ok := a.named["judged"]; ok {
		c.Expiry = &crdt.Expiry{Horizon: a.int(judged)}
		for n := range strings.FieldsFuncSeq(a.named["expired"], func(r rune) bool { return r == ',' }) {
			c.Expiry.Records = append(c.Expiry.Records, uint64(a.int(n)))
		}
	}
	return c
}

func (sc *scenario) staging(verb string, a *args) Command {
	switch verb {
	case "stage":
		return &StagingBegin{a.generation(), crdt.RegionID(a.next())}
	case "chunk": // chunk G origin copy number slots=...
		c := &StagingChunk{Generation: a.generation(), Origin: crdt.RegionID(a.next())}
		c.Copy, c.Number = uint32(a.int(a.next())), uint32(a.int(a.next()))
		c.Deltas = a.deltas(sc.jobFor(c.Generation), a.named["slots"])
		return c
	case "abandon":
		return &StagingAbandon{a.generation(), crdt.RegionID(a.next()), uint32(a.int(a.next()))}
	case "install": // install G origin copy chunks=n horizon=h [confirmed=partition:point,...] partition:to...
		c := &Install{}
		c.Generation, c.Origin, c.Copy = a.generation(), crdt.RegionID(a.next()), uint32(a.int(a.next()))
		c.Chunks, c.Horizon, c.To = uint32(a.int(a.named["chunks"])), a.int(a.named["horizon"]), crdt.Frontier{}
		for _, sp := range a.points(string(c.Origin), a.words) {
			c.To[sp.Source] = sp.Point
		}
		confirmed := strings.FieldsFunc(a.named["confirmed"], func(r rune) bool { return r == ',' })
		for _, sp := range a.points(string(c.Origin), confirmed) {
			c.Confirmed = append(c.Confirmed, SourceMark{sp.Source, sp.Point.Mark()})
		}
		return c
	}
	return nil
}

func tableOf(name, kind string) table.Def {
	d, err := table.Parse("scenario", []byte("{name: "+name+", type: "+kind+"}"))
	if err != nil {
		panic(err)
	}
	return d
}

func (sc *scenario) catalog(verb string, a *args) Command {
	switch verb {
	case "apply": // apply name window=... [sink]
		name, file := a.next(), sc.jobOf(a)
		j, err := job.Load("scenario", file, nil)
		if err != nil {
			a.t.Fatalf("job: %v", err)
		}
		return &catalog.JobApply{Epoch: 1, Name: name, File: file, Meaning: j.Meaning(), Pinned: job.PinsOf(j)}
	case "delete":
		return &catalog.JobDelete{Epoch: 1, Name: a.next()}
	case "copy": // copy position[@epoch]:op:name...
		c := &CatalogCopy{}
		for _, w := range a.words {
			f := strings.Split(w, ":")
			position, epoch, given := strings.Cut(f[0], "@")
			if !given {
				epoch = "1"
			}
			e := catalog.Entry{Epoch: uint64(a.int(epoch)), Position: uint64(a.int(position)), Op: catalog.EntryOp(strings.Index("?audtr", f[1])), Name: f[2]}
			e.Generation = catalog.GenerationOf(e.Epoch, e.Position)
			if e.Op >= catalog.TableAdded {
				e.Table = tableOf(f[2], "set")
			}
			if len(f) > 3 {
				e.Generation = catalog.GenerationOf(1, uint64(a.int(strings.TrimPrefix(f[3], "g"))))
			}
			c.Entries = append(c.Entries, e)
		}
		return c
	case "table": // table name type
		d := tableOf(a.next(), a.next())
		return &catalog.RegisterTable{Epoch: 1, File: []byte(d.Name), Def: d}
	case "untable":
		return &catalog.UnregisterTable{Epoch: 1, Name: a.next()}
	case "tell": // tell at id:name:type...
		c := &tables.Tell{At: table.IDOf(1, uint64(a.int(a.next())))}
		for _, w := range a.words {
			f := strings.Split(w, ":")
			c.Live = append(c.Live, tables.Live{ID: table.IDOf(1, uint64(a.int(f[0]))), Def: tableOf(f[1], f[2])})
		}
		return c
	case "decide": // decide G origin partition:point...
		c := &SourcesDecided{Generation: a.generation()}
		for _, sp := range a.points(a.next(), a.words) {
			c.Sources = append(c.Sources, catalog.Decided{SourcePoint: sp, TopicID: "topic"})
		}
		return c
	case "stop": // stop G origin partition reason [cause]
		id, origin := a.generation(), a.next()
		return &SourceStopped{id, a.source(origin, a.next()), a.next(), strings.Join(a.words, "")}
	case "resume": // resume G origin partition
		id, origin := a.generation(), a.next()
		return &SourceResumed{id, a.source(origin, a.next())}
	}
	return nil
}
