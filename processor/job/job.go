// Package job reads the files of jobs and pipes. It checks a file, reports each mistake with its place, and gives a plan.Plan.
// The package is pure: no I/O, no clock, no environment.
package job

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
)

// Bounds of a job file.
const (
	MaxFileBytes  = 1 << 20
	MaxSources    = 64
	MaxKeyParts   = 16
	MaxAggregates = crdt.MaxColumns
	MaxDerived    = 256
	MaxFields     = 1024 // of one source
	MaxColumns    = 4096 // of one source
	MaxSinks      = 16
)

// draft is what the parser has read of a file so far. Durations are milliseconds.
type draft struct {
	Name   string
	File   []byte       // as it was parsed
	Inputs []plan.Input // the stage's sources, in order; see Sources

	Fold *plan.Fold // nil without; with one, Window says where its events wait, and there are no Aggregates

	Window     keyspace.Window
	Trigger    plan.Trigger // of a global window
	Lateness   int64        // allowed_lateness
	Retention  int64        // never below a Lateness that the file names
	MaxSession int64        // see plan.Plan

	KeyNames   []string         // members of a row's key, in declared order
	Aggregates []plan.Aggregate // of all inputs, in the order of the file; the columns of a Cell
	Derived    []plan.Derived   // in order; each may use the key's members, the aggregates, and those before it
	Having     *expr.Program    // nil without; over keys, aggregates and derived values, as derive

	Emit        plan.Emit
	SideOutputs plan.SideOutputs

	Pipe *plan.Pipe // nil, unless the file is that of a pipe

	// A draft is one stage. chain has all of them, and is nil if there is no other; number is this one's index.
	chain      []*draft
	number     int
	stageName  string
	wiring     plan.Wiring
	hasEvents  bool            // its rows stand for single events. Other rows have only the time of their window
	onlySlices bool            // its windows only cut time, and no file has named them
	inherits   bool            // as in plan.Stage
	prompted   bool            // Trigger is a default
	eachChange bool            // the file says every: change
	bySource   bool            // as in plan.Stage
	order      *plan.KeptOrder // the same
	properties plan.Properties // only the last stage has them
	// What settleChain finds.
	byEvent      bool             // the order of events shows in the rows of this fed stage, or of one after it
	tellsEvents  bool             // as in plan.Stage
	closedBy     *keyspace.Window // the same
	closesItself bool             // the file says that no later windows do
	computed     *plan.Computed
	total        bool // as in plan.Stage

	selects     *plan.Select     // nil without; with one, Window, Trigger and Lateness repeat its own, and there are no Aggregates
	show        []int            // as in plan.Windows
	clamps      []plan.Clamp     // the same
	sourcesAt   map[int]position // in the file, by input
	outward     plan.Outward
	types       plan.Types
	reads       []string
	parallelism int // as in plan.Plan
	consistency
	keepsShards    bool  // the stored file has no parallelism, and its release no default auto
	saysIdleAfter  []int // the inputs for which the file does
	saysDelay      []int // the same, for out_of_orderness
	saysLateness   bool
	foldAt         position
	windowAt       position
	unfit          strict.ErrorList // for requireFit
	terms          terms
	ttl, freeze    int64    // as in plan.Plan
	forgetsDeletes bool     // the same; only the last stage has it
	idleRetention  []string // the warning, if the file's retention frees nothing
	saysDelivery   bool     // the file has that retention
	sqlNulls       bool
	where          plan.Scope
	start          plan.Start
}

var formatNames = recordformat.Names

// warnings lists what a job asks for and does not get, and what it gets without asking.
func (j *draft) warnings() []string {
	return slices.Concat(j.Last().returning(), j.Last().triggerWarnings(), j.Last().nameWarnings(),
		j.Last().plainKeyWarnings(), j.Last().idleRetention)
}

// requireTopics checks what a job needs when its sources are topics: a CSV source must declare its columns, since a
// topic has no header line. filename is for the messages. The error is a strict.ErrorList.
func (j *draft) requireTopics(filename string) error {
	j = j.First()
	var errs strict.ErrorList
	if j.Fold != nil && len(j.Emit.Sinks) == 0 {
		errs = append(errs, strict.Error{File: filename, Line: j.foldAt.line, Column: j.foldAt.column, What: "the fold's rows go nowhere: regions don't keep them for queries",
			Expected: "emit: {sinks: [{kafka: {topic: out}}]}"})
	}
	for _, s := range j.Stages() {
		for i, in := range s.Inputs {
			if at := s.sourcesAt[i]; in.Format == recordformat.CSV && in.Columns == nil {
				errs = append(errs, strict.Error{File: filename, Line: at.line, Column: at.column,
					What:     "the source " + in.Topic + " is csv from a topic, which has no header line",
					Expected: `columns, such as columns: {"Date/Time": text, Lat: float}`})
			}
		}
	}
	if errs == nil {
		return nil
	}
	return j.sourceMap().Errors(errs)
}

// sourceMap returns the job's source map, or nil.
func (j *draft) sourceMap() *sourcemap.Map { return j.First().Inputs[0].SourceMap }

type position struct{ line, column int }
