package job

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/processor/plan"
)

// correction is a version that mends wrong results. A new job pins it if it is concerned. A running job keeps what it has pinned, since
// all builds must give a record one outcome, and is told that a replay would correct it.
type correction struct {
	builtinRow
	// wrong says what a job without the version does. It is empty if the job says so when it meets such a record, is only slower, or if nearly
	// none of the many jobs that it concerns ever meets one.
	wrong string
	// concerns is asked of each stage. Unless the plan pins the name anyway, it must hold wherever the version changes a result.
	concerns func(stage *Job) bool
}

// corrections are rows of builtins too. Those of one version stand together.
var corrections = []correction{
	{builtinRow{"notes", 1, format.RevisedSQL}, "", notesMatter},
	{builtinRow{"time_digits", 1, format.RevisedSQL}, "", func(j *Job) bool { return slices.ContainsFunc(j.Inputs, hasTimeInDigits) }},
	{builtinRow{"sweeps", 1, format.RevisedSQL}, "", readsRowsOfAJob},
	{builtinRow{"plain_rows", 1, format.RevisedSQL}, "", readsRowsOfAJob},
	{builtinRow{rebuildsPin, 1, format.Chains}, "a regional job's old rows stay after their region is rebuilt with a new Kafka", readsOneRegionsRows},
	{builtinRow{"sorted_slots", 1, format.SortedSlots}, "", (*Job).needsSorting},
	{builtinRow{sketchesPin, 1, format.Registers}, "", func(j *Job) bool { return j.hasSketch() && j.needsSorting() }},
	{builtinRow{frequenciesPin, 1, format.Registers}, "", (*Job).sortsTopK},
	{builtinRow{"event_order", 1, format.RevisedSQL}, "first, last and collect in a later stage go by key, and not by event time", (*Job).ordersByEvent},
	{builtinRow{"late_by_result", 1, format.RevisedSQL}, "a record may be late although the window that counts it is open",
		func(j *Job) bool { return j.countingWindow() != nil }},
	{builtinRow{"empty_total", 1, format.RevisedSQL}, "the total of an empty table has no row", (*Job).totalsTable},
	{builtinRow{"event_total", 1, format.Lossless}, "the total of no events has no row", (*Job).totalsEvents},
	{builtinRow{"table", 2, format.RevisedSQL}, "a table may date a change wrongly, miss a delete or an update, take null for a primary key, " +
		"leave Kafka Connect's payload unread, and lose a key with over a million pairs", readsTable},
	{builtinRow{"busy_key", 1, format.RevisedSQL}, "", (*Job).mayBeLopsided},
	{builtinRow{"busy_key", 2, format.WholeJoins}, "", (*Job).limitedPairs},
	{builtinRow{computedPin, 1, format.Marks}, "", func(j *Job) bool { return j.computable() != nil }},
	{builtinRow{"format.csv", 3, format.RevisedSQL}, "a whole number that CSV writes as 5.0 is invalid", readsCSVIntegers},
	{builtinRow{"function.decimal", 2, format.RevisedSQL}, "a decimal beyond 64 bits fails in a cast, a CASE or a ranking", castsLargeDecimals},
	{builtinRow{"aggregate.quantile", 2, format.RevisedSQL}, "a quantile can lie outside min and max", func(j *Job) bool { return plan.Clamps(j.Aggregates) != nil }},
	{builtinRow{"unique", 2, format.RevisedSQL}, "records whose id for unique has a null part count as one", hasCompositeID},
	{builtinRow{"quotients", 1, format.RevisedSQL}, "a quotient of decimals is rounded before it is used", usesQuotient},
	{builtinRow{totalsPin, 1, format.RevisedSQL}, "", computesWithSums},
	{builtinRow{"long_rankings", 1, format.RevisedSQL}, "", func(j *Job) bool { return slices.ContainsFunc(j.Aggregates, j.needsRoom) }},
	{builtinRow{plan.StatelessPin, 1, format.Lossless}, "a record that is older than the retention may expire before it gives its row", slicesStatelessRows},
	{builtinRow{plan.EventWatermarkPin, 1, format.Lossless}, "a table's time closes windows early while the events pause", tablesCloseWindows},
	{builtinRow{plan.ProcessingTimePin, 1, format.Lossless}, "records of one partition are ordered by their producers' clocks, and not by offset",
		(*Job).ordersByArrival},
	{builtinRow{idlePin, 1, format.Editions}, "", (*Job).hasLongDelay},
	{builtinRow{plan.SourceOrderPin, 1, format.Delivery}, "a topic gets the rows of one partition in another order", (*Job).appendsStatelessRows},
	{builtinRow{plan.DeliveryPin, 1, format.Delivery}, "", (*Job).hasRows},
	{builtinRow{plan.DeliveryPin, 1, format.Delivery}, "rows wait for the end of their slice of time", (*Job).waitsForSlices},
	{builtinRow{plan.OpenWindowsPin, 1, format.WholeJoins}, "queries lack open windows unless a sink gets early rows", (*Job).hidesOpenWindows},
	{builtinRow{plan.PeakRowsPin, 1, format.LeanJoins}, "", filtersByPeak(plan.PeakRowsPin)},
	{builtinRow{plan.PeakRecordsPin, 1, format.LeanJoins}, "", filtersByPeak(plan.PeakRecordsPin)},
	{builtinRow{plan.PatchesPin, 1, format.Evolution}, "", func(j *Job) bool { return slices.ContainsFunc(j.Inputs, plan.MayPatch) }},
	{builtinRow{plan.UpsertRevisionsPin, 1, format.SinkWriters}, "", func(j *Job) bool { return slices.ContainsFunc(j.Inputs, j.mergesUpserts) }},
	{builtinRow{plan.UpsertRevisionsPin, 2, format.UpsertOrder}, "", func(j *Job) bool { return slices.ContainsFunc(j.Inputs, j.mergesUpserts) }},
	{builtinRow{plan.LargeRowsPin, 1, format.LargeRows}, "", func(j *Job) bool { return j.Pipe == nil || !j.Needs().Verbatim }},
	{databaseTypes, "", func(j *Job) bool { return slices.ContainsFunc(j.Inputs, mayBeOfDatabase) }},
	{databaseTypes, "a JSON column of Debezium is read as one string", readsQuotedJSON},
	{sqlCorrected, "a computed number loses its type, and a sum beyond 64 bits its digits", computesNumbers},
	{sqlCorrected, "a quotient loses places", cutsQuotient},
	{sqlCorrected, "a text that is cast to numeric becomes a float", inSQL(readsTextAsFloat)},
	{sqlCorrected, "times lose their microseconds", cutsMicros},
	{sqlCorrected, "to_timestamp drops microseconds", inSQL(cutsSeconds)},
	{sqlCorrected, "halves of an average or of seconds round to the even number", roundsToEven},
	{sqlCorrected, "to_timestamp takes minutes for the month", inSQL(readsMonthTwice)},
	{sqlCorrected, "a date as a text has a time of day", inSQL(writesMidnight)},
	{sqlCorrected, "WHERE over a view of SESSION splits sessions", filtersSessions},
	{sqlCorrected, "the side that an outer join lacks has window bounds", readsBoundsOfOuterJoin},
}

func correctionVersions() []builtinRow {
	return slices.Compact(lists.Map(corrections, func(c correction) builtinRow { return c.builtinRow }))
}

// corrections returns those that concern the job, by whether it has their versions.
func (j *Job) corrections() (has, lacks []correction) {
	for _, c := range corrections {
		switch {
		case !slices.ContainsFunc(j.Stages(), c.concerns):
		case j.versions.of(c.name) >= c.version:
			has = append(has, c)
		case c.builtinRow == sqlCorrected && j.versions.has(plan.OldNumbersPin):
		case c.wrong != "":
			lacks = append(lacks, c)
		}
	}
	return has, lacks
}

// CorrectionWarnings returns those of the Warnings that say what the job gets wrong by the versions that it has pinned, and how to correct that.
func (j *Job) CorrectionWarnings() []string {
	_, lacks := j.corrections()
	if lacks == nil {
		return nil
	}
	how := "a replay corrects that: watershed job replay " + j.Name + " --job FILE, and then watershed job switch " + j.Name + " --to REPLAY"
	if j.Pipe != nil {
		how = "a pipe under a new name gets the corrections"
	}
	wrong := strings.Join(lists.Map(lacks, func(c correction) string { return c.wrong }), "; ")
	needs := slices.Max(lists.Map(lacks, func(c correction) uint32 { return c.format }))
	return []string{fmt.Sprintf("the %s keeps the versions that it began with, whose faults may affect it: %s. With format %d in force, %s", j.Kind(), wrong, needs, how)}
}

// filtersByPeak returns the test for a stage whose plan.PeakFilter has a pin.
func filtersByPeak(pin string) func(*Job) bool {
	return func(j *Job) bool {
		if j.join() == nil || !j.wiring.IsFed() {
			return false
		}
		stages := lists.Map(j.Stages(), (*Job).stage)
		f := plan.FindPeakFilter(stages, stages[j.number])
		return f != nil && f.Pin(stages[j.number]) == pin
	}
}

func notesMatter(j *Job) bool {
	return j.Pipe == nil && slices.ContainsFunc(j.Inputs, func(in plan.Input) bool { return in.NotesMatter() })
}

var databaseTypes = builtinRow{plan.DatabaseTypesPin, 1, format.TableCopies}

// mayBeOfDatabase reports whether an input's records or their keys may have a schema, or are changes.
func mayBeOfDatabase(in plan.Input) bool {
	return in.Connect || in.Encoding != nil || in.KeyFormat != 0 || plan.HasImages(in.Envelope) || in.Envelope == plan.Upsert
}

func readsQuotedJSON(j *Job) bool {
	return slices.ContainsFunc(j.Inputs, func(in plan.Input) bool {
		return plan.HasImages(in.Envelope) && in.Reading.As.Value == "" &&
			slices.ContainsFunc(in.Fields, func(f plan.Field) bool { return plan.Column{Nested: f.Nested}.HasPart(plan.Column.IsJSON) })
	})
}

func hasTimeInDigits(in plan.Input) bool {
	return in.Time.Layout != "" && strings.Trim(in.Time.Layout, "0123456789") == ""
}

func readsRowsOfAJob(j *Job) bool {
	return slices.ContainsFunc(j.Inputs, func(in plan.Input) bool { return in.Envelope == plan.JobRows })
}

func readsCSVIntegers(j *Job) bool {
	return slices.ContainsFunc(j.Inputs, func(in plan.Input) bool {
		return in.Format == recordformat.CSV && slices.ContainsFunc(in.Fields, func(f plan.Field) bool { return f.Type == plan.Integer })
	})
}
