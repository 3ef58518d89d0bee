package job

import (
	"math"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/plan"
)

// builtins lists every version that a job can pin, with the first shard format whose builds all have it. A new feature, or a new
// meaning of an old one, is a new row with the format that is not released yet. The rows of released formats never change, and a
// name's rows stand in the order of their versions. docs/upgrade.md says what each version means.
var builtins = slices.Concat(aggregateVersions(), sinkVersions(), importedFunctions(), []builtinRow{
	{"aggregate_where", 1, 8},
	{plan.BoundValuesPin, 1, format.Imports},
	{"columns", 1, 8},
	{"connect", 1, 7},
	{"connect", 2, 8},
	{"copy", 1, 10},
	{"envelope", 1, 5},
	{"envelope", 2, 7},
	{"explode", 1, 5},
	{"explode", 2, 7},
	{"expression", 1, 1},
	{"expression", 2, 2},
	{plan.FieldsPin, 1, format.Imports},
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
	{"function.abs", 1, 1},
	{"function.add96", 1, format.Engines},
	{"function.add_months", 1, 8},
	{"function.among", 1, format.Lossless},
	{"function.bin_time", 1, 8},
	{"function.ceil", 1, 1},
	{"function.chain", 1, format.Imports},
	{"function.characters", 1, format.Lossless},
	{"function.checked_product", 1, format.Engines},
	{"function.checked_quotient", 1, format.Engines},
	{"function.coalesce", 1, 1},
	{"function.compact", 1, format.Imports},
	{"function.concat", 1, 8},
	{"function.day", 1, 8},
	{"function.decimal", 1, 8},
	{"function.decimal96", 1, format.Engines},
	{"function.div", 1, 8},
	{"function.divide96", 1, format.Engines},
	{"function.entries", 1, format.Imports},
	{"function.extract", 1, 8},
	{"function.first_null", 1, format.Lossless},
	{"function.fit_time", 1, format.RevisedSQL},
	{"function.flatten", 1, format.Lossless},
	{"function.float", 1, 1},
	{"function.floor", 1, 1},
	{"function.format_time", 1, 8},
	{"function.from_zone", 1, 8},
	{"function.geohash", 1, 1},
	{"function.greatest", 1, 8},
	{"function.hour", 1, 8},
	{"function.if_defined", 1, format.Lossless},
	{"function.index_of", 1, 10},
	{"function.int", 1, 1},
	{"function.isnull", 1, 8},
	{"function.join_items", 1, format.Imports},
	{"function.json_contains", 1, format.Lossless},
	{"function.json_keys", 1, format.Lossless},
	{"function.least", 1, 8},
	{"function.left", 1, 8},
	{"function.len", 1, 1},
	{"function.like", 1, 8},
	{"function.list", 1, format.Imports},
	{"function.lower", 1, 1},
	{"function.lpad", 1, 8},
	{"function.ltrim", 1, 8},
	{"function.map_of", 1, format.Imports},
	{"function.matches", 1, 8},
	{"function.max", 1, 1},
	{"function.mean", 1, format.RevisedSQL},
	{"function.member", 1, format.Imports},
	{"function.micros", 1, 13},
	{"function.millis", 1, 8},
	{"function.min", 1, 1},
	{"function.minute", 1, 8},
	{"function.month", 1, 8},
	{"function.multiply96", 1, format.Engines},
	{"function.null", 1, 8},
	{"function.nullif", 1, 8},
	{"function.numbered", 1, format.Imports},
	{"function.numeric", 1, 13},
	{"function.object", 1, format.Imports},
	{"function.parse_time", 1, 8},
	{"function.parse_time_us", 1, 13},
	{"function.pluck", 1, format.Imports},
	{"function.position", 1, 8},
	{"function.quarter", 1, 8},
	{"function.quotient", 1, 13},
	{"function.regexp_replace", 1, 8},
	{"function.replace", 1, 8},
	{"function.right", 1, 8},
	{"function.round", 1, 1},
	{"function.round.more", 1, 8},
	{"function.round_even", 1, 8},
	{"function.row", 1, 8},
	{"function.rpad", 1, 8},
	{"function.rtrim", 1, 8},
	{"function.same", 1, 8},
	{"function.second", 1, 8},
	{"function.sign", 1, 8},
	{"function.size", 1, format.Imports},
	{"function.split", 1, 8},
	{"function.sqrt", 1, 8},
	{"function.sqrt96", 1, format.Engines},
	{"function.steps", 1, format.Imports},
	{"function.string", 1, 1},
	{"function.substring", 1, 8},
	{"function.timestamp", 1, 8},
	{"function.timestamp_us", 1, 13},
	{"function.to_zone", 1, 8},
	{"function.trim", 1, 1},
	{"function.trim.more", 1, 8},
	{"function.truncate_time", 1, 8},
	{"function.upper", 1, 1},
	{"function.week", 1, 8},
	{"function.weekday", 1, 8},
	{"function.year", 1, 8},
	{"function.yearday", 1, 8},
	{"graph", 1, format.Graphs},
	{"join", 1, 10},
	{"max_past", 1, 3},
	{"not_null", 1, 8},
	{"months", 1, 8},
	{"no_key", 1, 8},
	{"nulls", 1, 8},
	{plan.OldNumbersPin, 1, format.Layouts},
	{"over", 1, format.RevisedSQL},
	{"pipe", 1, 5},
	{plan.PlainTablePin, 1, format.Delivery},
	{"process", 1, 4},
	{plan.ReadAsPin, 1, format.Engines},
	{"record", 1, 5},
	{plan.RegionalRowsPin, 1, format.Scopes},
	{"row_order", 1, 7},
	{plan.ScopePin, 1, format.Scopes},
	{"select", 1, 10},
	{"semi_join", 1, format.RevisedSQL},
	{"show", 1, 8},
	{"sink.filtered", 1, 5},
	{"sink.global", 1, 5},
	{"sink.session", 1, 5},
	{"stage_time", 1, format.RevisedSQL},
	{"stages", 1, 10},
	{"start", 1, 9},
	{plan.StartupPin, 1, format.Lossless},
	{"syntax.aliases", 1, 7},
	{"syntax.forever", 1, 10},
	{globalPin, 1, format.Scopes},
	{"syntax.lists", 1, 7},
	{maxLagPin, 1, format.MaxLag},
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

// importedFunctions returns the rows of builtins for the functions that came with the scripts of other engines.
func importedFunctions() []builtinRow {
	names := strings.Fields(`acos asin atan2 bool cbrt chr codepoint cos cosh decode deduplicate digest divide encode exp float32 float_text hex initcap
		interval interval_micros json_get json_items json_length json_query json_text json_type json_value ln log log10 months_between pow
		read_date read_time repeat reverse round_float32 saturate scan_time sin sinh split_at split_pairs tan tanh to_json translate trunc try uncut
		within wrap write_time`)
	return lists.Map(names, func(name string) builtinRow { return builtinRow{"function." + name, 1, format.Imports} })
}

// sinkVersions returns the rows of builtins that the table of sinks gives.
func sinkVersions() []builtinRow {
	return lists.Map(sinks.AllPins(), func(p sinks.Pin) builtinRow { return builtinRow{p.Name, p.Version, p.Format} })
}

// UnknownFormat is the format of a version that this build does not have. It is never in force.
const UnknownFormat = math.MaxUint32

// Format returns the first shard format whose builds all have the version.
func (p Pinned) Format() uint32 {
	for _, b := range builtins {
		if b.name == p.Name && b.version == p.Version {
			return b.format
		}
	}
	return UnknownFormat
}

// versionsAt returns the newest version of everything that a shard format has, except UniqueRows.
func versionsAt(format uint32) versions {
	v := versions{}
	for _, b := range builtins {
		if b.format <= format && b.name != plan.UniqueRowsPin {
			v[b.name] = b.version
		}
	}
	return v
}
