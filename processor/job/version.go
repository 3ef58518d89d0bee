package job

import (
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace/lists"
	"github.com/watershed-db/watershed/keyspace/mutant"
	"github.com/watershed-db/watershed/processor/zone"
)

// Pinned is a version of something that a job's results depend on.
type Pinned struct {
	Name    string // expression, time, zones, max_past, process, window, function.NAME, aggregate.NAME or format.NAME
	Version uint16
}

// versions holds a version for each thing whose meaning has changed since its first release. A running job keeps the versions that it
// pinned, and the compiler asks here which meaning to use.
type versions struct {
	// expression: from 2 on untyped texts that spell numbers compare as numbers, TRUE and True are true, and null is null.
	expression uint16
	// time: from 2 on texts are ISO 8601 as it is written, numbers may be texts, and local times may be of any zone.
	time uint16
	// csv: from 2 on a source may declare how its files write things, and columns that nobody reads are not checked.
	csv uint16
	// extremes of min and max: from 2 on an untyped text that spells a number is one.
	extremes uint16
	// past is 1 where a source may have max_past.
	past uint16
	// process is 1 where a source may have a function.
	process uint16
	// fold is 1 where a job may have a fold.
	fold uint16
	// records says which formats, envelopes and record metadata fields a job may use.
	records recordVersions
	// window is 1 where a window may be cumulative, have an offset or a zone, or hop by what does not divide its length.
	window uint16
	// pipe is 1 where a file may be that of a pipe.
	pipe uint16
}

var (
	newestVersions = versions{records: newestRecordVersions, expression: 2, time: 2, csv: 2, extremes: 2, past: 1, process: 1, window: 1, pipe: 1, fold: 1}
	firstVersions  = versions{expression: 1, time: 1, csv: 1, extremes: 1}
)

// Versions of features whose meaning has never changed.
const (
	jsonVersion      = 1
	aggregateVersion = 1
)

// pins returns the versions by name.
func (v versions) pins() map[string]uint16 {
	all := map[string]uint16{"expression": v.expression, "time": v.time, "format.json": jsonVersion, "format.csv": v.csv}
	if v.time > 1 {
		all["zones"] = zone.Version
	}
	for name, version := range v.features() {
		if *version > 0 {
			all[name] = *version
		}
	}
	v.records.addTo(all)
	for _, name := range functionNames {
		all["function."+name] = functionVersion(name)
	}
	for op := crdt.OpRecords; op <= crdt.OpLast; op++ {
		all["aggregate."+aggregateName(op)] = v.aggregate(op)
	}
	return all
}

func (v versions) aggregate(op crdt.Op) uint16 {
	if op == crdt.OpMin || op == crdt.OpMax {
		return v.extremes
	}
	return aggregateVersion
}

// versionsOf returns the versions that were pinned. What is not named is of the first one.
func versionsOf(pins []Pinned) versions {
	v := firstVersions
	if mutant.On("pins-forgotten") {
		return newestVersions
	}
	for _, p := range pins {
		v.records.take(p)
		switch p.Name {
		case "expression":
			v.expression = p.Version
		case "time":
			v.time = p.Version
		case "format.csv":
			v.csv = p.Version
		case "aggregate.min", "aggregate.max":
			v.extremes = p.Version
		default:
			if version := v.features()[p.Name]; version != nil {
				*version = p.Version
			}
		}
	}
	return v
}

// Announced returns the versions that this build has of everything a job may pin, sorted by name.
func Announced() []Pinned {
	all := newestVersions.pins()
	for _, name := range sinkPins() {
		all[name] = 1
	}
	return sortedPins(all)
}

// Released returns the first versions of everything, sorted by name: what every build has that can run a job at all.
func Released() []Pinned { return sortedPins(firstVersions.pins()) }

// Builtins returns a version of each built-in and decoder that the job uses, sorted by name.
func (j *Job) Builtins() []Pinned {
	all := j.versions.pins()
	used := make(map[string]uint16)
	use := func(name string) { used[name] = all[name] }
	program := func(p *Program) {
		if p == nil {
			return
		}
		for _, name := range p.uses {
			use("function." + name)
		}
	}
	use("expression")
	if j.Fold != nil {
		use("fold")
	}
	j.windowPins(use)
	if j.Pipe != nil {
		use("pipe")
		use("record") // a later file of the pipe may name $key and the like
	}
	for _, in := range j.Inputs {
		use("format." + in.Format.String())
		in.usesOfRecord(use)
		use("time")
		if in.Time.Zone != "" {
			use("zones")
		}
		if in.MaxPast != NoMaxFuture {
			use("max_past")
		}
		program(in.Where)
		if in.Process != nil {
			use("process")
			for _, t := range in.Process.Takes {
				program(t.Program)
			}
		}
		for _, k := range in.Key {
			program(k)
		}
	}
	for _, a := range j.Aggregates {
		use("aggregate." + aggregateName(a.Op))
		program(a.Arg)
	}
	for _, d := range j.Derived {
		program(d.Program)
	}
	program(j.Having)
	for _, p := range j.SinkPins() {
		used[p.Name] = p.Version
	}
	return sortedPins(used)
}

func sortedPins(versions map[string]uint16) []Pinned {
	return lists.Map(slices.Sorted(maps.Keys(versions)), func(name string) Pinned { return Pinned{name, versions[name]} })
}

func functionVersion(name string) uint16 {
	if name == coalesceName {
		return coalesceVersion
	}
	return functions[name].version
}

func aggregateName(op crdt.Op) string {
	if op == crdt.OpRecords {
		return "count()"
	}
	return op.String()
}

// features returns, by pin, the versions that are 0 where a job may not use the feature.
func (v *versions) features() map[string]*uint16 {
	return map[string]*uint16{"max_past": &v.past, "fold": &v.fold, "process": &v.process, "window": &v.window, "pipe": &v.pipe}
}
