// Package plan says what a job means, as typed data that knows no file format. Only processor/job makes plans. This package gives
// their meaning, processor compiles them, and rows makes their results. Other code asks what a body Needs, and never
// which kind it is.
package plan

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/record"
)

// Plan is a job between its file and the machine. It is immutable and safe for concurrent use. Durations are milliseconds.
type Plan struct {
	Name   string
	File   []byte   // as it was parsed
	Stages []*Stage // each after those that it reads

	SQLNulls bool  // see expr.Checker
	Start    Start // as the file says it
	Scope    Scope
	// Consistent says that the job shows only rows that are its result over one cut of all inputs. See CanCut.
	Consistent bool
	// AlignsEventTimes says that such a job waits until all its topics have reached the same event time.
	AlignsEventTimes bool
	// Parallelism is the number of shards that the file asks for, or 0. The catalog has the range that a generation runs on.
	Parallelism int
	// Autoscales says that the job starts on a few shards and widens by itself. Parallelism is then 0.
	Autoscales bool

	// TTL is how long an event counts, or 0; some inputs may have a longer one. ForgetsDeletes says of a job without one that its tables keep deletes only for Retention.
	TTL            int64
	ForgetsDeletes bool
	// Freeze is how long before its event expires a row is frozen, or 0. Sinks then get no frozen row, and no retraction at all.
	Freeze int64

	// How long shards keep cells, and how rows are sent. None of these changes a result, but MaxSession does if a stage reads sessions.
	Retention, MaxSession int64
	Emit                  Emit
	SideOutputs           SideOutputs
	// OnlyDelivers says that the Retention is what the sinks need, and no length that the file names. A query of dropped rows fails.
	OnlyDelivers bool

	Outward Outward
	Types   Types
	// Reads has the jobs of the materialized views whose definitions this one has, also through others.
	Reads []string
	// CopiesViews says that the job begins with a copy of the state of one of those, also where its topics have all that it needs.
	CopiesViews bool

	Stored Stored
	Review Review

	Predecessor *Predecessor // see After
	// Rules is the format whose rules a job follows that an earlier release has stored, as in crdt.Point.Follow. It is 0 for other jobs.
	Rules uint32

	// New sets the rest.
	Outputs []Output
	Fold    *Fold // the body of the only stage, or nil
	Pipe    *Pipe // the same
	topics  []Input
	needs   Needs

	previews []*Stage
	helpers  []*Stage // of the lookups

	neverExpires, capsWatermark bool
	cutsEventTime               bool
	clockLife                   int64
	ttls                        []int64 // the different ones of its inputs

	byArrival, holdsRows, sendsEarly bool
	deliveries                       map[string]Delivery // by outlet
	flows                            []Flow              // by edge
	tick                             int64               // as in a Flow, for the watermark of the sources
}

// First returns the first stage. It reads only topics, and in a chain no other stage reads any.
func (p *Plan) First() *Stage { return p.Stages[0] }

// Last returns the stage whose results are the job's.
func (p *Plan) Last() *Stage { return p.Stages[len(p.Stages)-1] }

// AllShards is the Parallelism of a job that asks for all shards. No deployment has more.
const AllShards = 1<<16 - 1

// NeedsAllShards says why the job can't be rescaled, and so runs on all shards. It returns "" for any other job.
func (p *Plan) NeedsAllShards() string {
	switch {
	case p.Pipe != nil:
		return "it is a pipe, which has no keys"
	case p.Fold != nil:
		return "the state of a fold can't move to other shards"
	case len(p.Emit.TopicsByShard()) > 0:
		return "a sink is partitioned by shard"
	case p.Revises() && slices.ContainsFunc(p.Emit.Sinks, func(s sinks.Sink) bool { return !sinks.Named(s.Kind()).Readable }):
		return "a sink can't be read back, and so gets its retractions shard by shard"
	}
	return ""
}

// Stage takes the records of its inputs through their steps, and hands them to one body.
type Stage struct {
	Plan   *Plan    // that it is a part of
	Name   string   // "" for the file's own stage, and for the hidden one that follows a last join
	Number int      // see Plan.StageAt
	Inputs []Input  // topics and earlier stages
	Key    []string // the names of the key's members, in declared order
	Body   Body
	Wiring
	Start Start // the beginning of its first window, or Earliest. It does not hold for a table's versions.
	// Inherits says that the stage has no window of its own. A row of the stage before then stays in its window: it is placed by that window's
	// last millisecond, and not by its own time. Such a stage never has slices or sessions.
	Inherits bool
	// OnlySlices says that the stage's windows only cut time, and that no file has named them.
	OnlySlices bool
	// hasEvents says that the stage's rows stand for single events. Other rows have only the time of their window. Connect sets it.
	hasEvents bool
	// TellsEvents says that the stage's rows carry their events, since the next stage goes by them.
	TellsEvents bool
	// Sorts says that the values of aggregates that can't subtract have slots of their own (keyspace.Sorted). The stage is global, and fed.
	Sorts bool
	// Frequencies says that its shards also keep the values of topk in the order of their frequencies.
	Frequencies bool
	// ClosedBy is nil, or the windows of a later stage that count the records of this one. These then say which records are late.
	ClosedBy *keyspace.Window
	// ClosesItself says that the file rules that out.
	ClosesItself bool
	// Total says that the stage is global and has no key, and that its row exists also without any slot.
	Total bool
	TTL   int64 // the shortest among its inputs, if it reads only topics and some have events; else the job's
	// Computed is nil unless the stage is not stored.
	Computed *Computed
	// A stage that exists only for reads has one of Groups and Stored. Others have neither.
	Groups *Groups
	Stored *StoredInput

	// EachChange says that the Trigger's Every holds only for sinks that don't take each change.
	EachChange bool
	// BySource says that the rows of one source partition share a shard, where their names sort by offset.
	BySource bool
	// Order is nil unless the stage is the last one, and its file has keep_order.
	Order *KeptOrder
	// Identity is nil unless the stage is the last one, and its file has that member or its rows are made of matches.
	Identity *Identity

	// What every kind of Body has.
	Window   keyspace.Window
	Trigger  Trigger
	Lateness int64

	// New sets the rest.
	Properties
	// TellsDue says that the stage's rows have a Due, and TellsTime that they have a Time although the stage is global.
	TellsDue, TellsTime bool
	Opaque              bool   // sinks and readers get an id in the key's RowMember; see Public
	original            *Stage // nil unless it is a preview or a helper
	peak                *PeakFilter
	placed              Members // as in Keys
	// Virtual is nil unless the stage's rows are computed from those of another, and Helps unless it is a helper stage of a lookup.
	Virtual *Virtual
	Helps   *KeyLookup
	madeOf  []*Stage
	awaits  []int
	prepared
}

// TellsEventsOf reports whether the stage's rows carry an event for each item of a column.
func (s *Stage) TellsEventsOf(column string) bool {
	body, ok := s.Body.(*Windows)
	return ok && s.TellsEvents && body.Aggregates[0].Name == column && body.Aggregates[0].Op.Spec().Gives == aggregate.List
}

// Closed returns up to where the stage's windows take no more records, once a source's watermark has passed t by the allowed lateness.
func (s *Stage) Closed(t int64) int64 {
	switch {
	case s.ClosedBy == nil || t == crdt.MinTime || t == crdt.MaxTime:
		return t
	case s.ClosedBy.Kind == keyspace.Global:
		return crdt.MinTime
	}
	return s.ClosedBy.LastEnd(t)
}

// Forever is the Retention of a job that keeps everything.
const Forever = crdt.MaxTime

// ForDelivery is the `retention` of a job that exists for its sinks; see Plan.OnlyDelivers.
const ForDelivery = "delivery"

// Body is what a stage does with its records: *Windows, *Select, *Fold or *Pipe.
type Body interface {
	// Columns describes the values of the body's rows.
	Columns() []RowColumn
	// Needs says what the body asks of a deployment.
	Needs() Needs

	cells() Cells
	describe(d *description, s *Stage)
}

// Needs is what a body asks of a deployment.
type Needs struct {
	// Shards merge its records into cells, by key, and keep the points of its sources. Without them a record stays in its
	// partition and its order, and a source's position is a cursor in the log of the source's own region.
	Shards bool
	// Time says that records have event times, and so the job has a watermark and a horizon.
	Time bool
	// Order says that a record which is far behind the others of its log loses its place in event time.
	Order bool
	// Prompt says that any record may make a row due, and not only the end of a window.
	Prompt bool
	// Queries says that any replica makes the rows from its cells, whenever a query or a sink asks for them.
	Queries bool
	// Pairs says that rows are made of the records of two inputs, which a rows.Reader seeks in the store.
	Pairs bool
	// Versions says that the slots of a table have a version for each time, of which upkeep trims the obsolete ones.
	Versions bool
	// Verbatim says that records are written as they are, and only their offsets are checked. So the topic may be compacted.
	Verbatim bool
	// Owner says that the owner region makes each row once, and keeps it in its owned log until the sinks have it.
	Owner bool
	// Processor says that the leaders of shards call a user's function, so every node must have it.
	Processor bool
}

// Cells says how shards keep the records of a stage.
type Cells struct {
	Window   keyspace.Window // cuts time into slots
	Lateness int64           // how long a window takes records after its end
	Schema   *crdt.Schema
}

// Cells returns how shards keep the stage's records. With `unique` a cell keeps what one record gives to the aggregates, and not these.
func (s *Stage) Cells() Cells {
	c := s.Body.cells()
	if HasUnique(s.Inputs) && !s.Body.Needs().Pairs {
		c.Schema = record.Schema(c.Schema.Spans)
	}
	for i := range s.Inputs {
		if HasOwnTimes(&s.Inputs[i]) {
			c.Schema.Spans = true // for record.Cell.Since
		}
	}
	return c
}

// LatenessOf returns how long a window takes the records of one of the stage's inputs after its end.
func (s *Stage) LatenessOf(in *Input) int64 {
	if in.HasLateness {
		return in.Lateness
	}
	return s.Body.cells().Lateness
}

// StageLabel names a stage for people, given its Name, and whether it is the last. An earlier one without a name is the file's own join.
func StageLabel(name string, last bool) string {
	switch {
	case name != "":
		return name
	case last:
		return "(last)"
	}
	return "(join)"
}
