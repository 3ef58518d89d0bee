package job

import (
	"math"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// builtins lists every version that a job can pin, with the first shard format whose builds all have it. A new feature, or a new
// meaning of an old one, is a new row with the format that is not released yet. The rows of released formats never change, and a
// name's rows stand in the order of their versions. internal/format/DESIGN.md says what each version means.
var builtins = slices.Concat(aggregateVersions(), sinkVersions(), functionVersions(), []builtinRow{
	{"aggregate_where", 1, 8},
	{plan.BoundValuesPin, 1, format.Imports},
	{plan.ClockPin, 1, format.Clock},
	{"columns", 1, 8},
	{"connect", 1, 7},
	{"connect", 2, 8},
	{"copy", 1, 10},
	{plan.DistinctPin, 1, format.LeanJoins},
	{plan.EventCopyPin, 1, format.EventCopies},
	{plan.EditionPin, 1, format.Editions},
	{"envelope", 1, 5},
	{"envelope", 2, 7},
	{"explode", 1, 5},
	{"explode", 2, 7},
	{"expression", 1, 1},
	{"expression", 2, 2},
	{plan.FieldsPin, 1, format.Imports},
	{plan.FilePin, 1, format.Defaults},
	{plan.FixedEpochPin, 1, format.FixedEpoch},
	{"fold", 1, 5},
	{"fold", 2, 7},
	{"format.avro", 1, 5},
	{"format.avro", 2, 7},
	{"format.avro", 3, 8},
	{"format.csv", 1, 1},
	{"format.csv", 2, 2},
	{"format.json", 1, 1},
	{"format.protobuf", 1, 5},
	{"format.protobuf", 2, 7},
	{"format.protobuf", 3, 8},
	{plan.FreezePin, 1, format.FrozenRows},
	{"function.null", 1, 8},
	{"graph", 1, format.Graphs},
	{"join", 1, 10},
	{"max_past", 1, 3},
	{"not_null", 1, 8},
	{"months", 1, 8},
	{"no_key", 1, 8},
	{"nulls", 1, 8},
	{plan.OldNumbersPin, 1, format.Layouts},
	{plan.OldRowsPin, 1, format.Evolution},
	{plan.OrderPin, 1, format.KeptOrder},
	{plan.NearestPin, 1, format.MoreSQL},
	{plan.ConsistentPin, 1, format.Consistent},
	{"over", 1, format.RevisedSQL},
	{"pipe", 1, 5},
	{plan.PlainTablePin, 1, format.Delivery},
	{"process", 1, 4},
	{plan.ReadAsPin, 1, format.Engines},
	{"record", 1, 5},
	{plan.RegionalRowsPin, 1, format.Scopes},
	{plan.RepeatedHourPin, 1, format.MoreScripts},
	{plan.RequiredPin, 1, format.MoreScripts},
	{"row_order", 1, 7},
	{plan.ScopePin, 1, format.Scopes},
	{"select", 1, 10},
	{"semi_join", 1, format.RevisedSQL},
	{"show", 1, 8},
	{"sink.filtered", 1, 5},
	{"sink.global", 1, 5},
	{sinkRulesPin, 1, format.SinkWriters},
	{"sink.session", 1, 5},
	{plan.SortPin, 1, format.SortedInput},
	{"stage_time", 1, format.RevisedSQL},
	{"stages", 1, 10},
	{"start", 1, 9},
	{plan.StartupPin, 1, format.Lossless},
	{"syntax.aliases", 1, 7},
	{namedEditionPin, 1, format.Editions},
	{forDeliveryPin, 1, format.Defaults},
	{"syntax.forever", 1, 10},
	{globalPin, 1, format.Scopes},
	{"syntax.lists", 1, 7},
	{longPin, 1, format.LongExprs},
	{maxLagPin, 1, format.MaxLag},
	{outwardPin, 1, format.Defaults},
	{parallelismPin, 1, format.Parallelism},
	{autoPin, 1, format.AutoPartial},
	{"table", 1, 10},
	{plan.DeletesPin, 1, format.TTL},
	{"time", 1, 1},
	{"time", 2, 2},
	{plan.TTLPin, 1, format.TTL},
	{"unique", 1, 10},
	{plan.UniqueRowsPin, 1, format.Chains},
	{plan.WideColumnsPin, 1, format.Imports},
	{"window", 1, 5},
	{"zones", 1, 2},
}, correctionVersions())

type builtinRow struct {
	name    string
	version uint16
	format  uint32
}

// aggregateVersions returns the rows of builtins that crdt's table gives.
func aggregateVersions() (rows []builtinRow) {
	for op := crdt.OpRecords; op.Spec().Name != ""; op++ {
		for i, format := range op.Spec().Formats {
			rows = append(rows, builtinRow{op.Spec().Pin(), uint16(i + 1), format})
		}
	}
	return rows
}

// functionVersions returns the rows of builtins that the table of functions gives.
func functionVersions() (rows []builtinRow) {
	for name, format := range expr.Pins {
		rows = append(rows, builtinRow{"function." + name, 1, format})
	}
	return rows
}

// sinkVersions returns the rows of builtins that the table of sinks gives.
func sinkVersions() []builtinRow {
	return lists.Map(sinks.AllPins(), func(p sinks.Pin) builtinRow { return builtinRow{p.Name, p.Version, p.Format} })
}

// UnknownFormat is the format of a version that this build does not have. It is never in force.
const UnknownFormat = math.MaxUint32

// Format returns the first shard format whose builds all have the version.
func (p Pinned) Format() uint32 {
	if p.ofShards() {
		return format.Parallelism
	}
	for _, b := range builtins {
		if b.name == p.Name && b.version == p.Version {
			return b.format
		}
	}
	return UnknownFormat
}

// versionsAt returns the newest version of everything that a shard format has, except UniqueRows and the edition.
func versionsAt(format uint32) versions {
	v := versions{}
	for _, b := range builtins {
		if b.format <= format && b.name != plan.UniqueRowsPin && b.name != plan.EditionPin {
			v[b.name] = b.version
		}
	}
	return v
}
