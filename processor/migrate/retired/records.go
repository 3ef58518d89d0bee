package retired

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// ofRecords are the rules of how a record is read. The cells that they have made stay.
var ofRecords = []row{
	{Rule{"expression", true, "numbers in CSV columns without a type were compared as texts"}, 2, anySource(hasUntypedCSV)},
	{Rule{"time", false, ""}, 2, (*plan.Stage).ReadsTopics},
	{Rule{"time_digits", false, ""}, 1, anySource(hasTimeInDigits)},
	{Rule{"format.csv", false, ""}, 2, anySource(isOf(recordformat.CSV))},
	{Rule{"format.csv", false, "a whole number that CSV writes as 5.0 was invalid"}, 3, anySource(hasCSVIntegers)},
	{Rule{"format.avro", false, "32-bit floats and some logical types of Avro had other values"}, 2, anySource(isOf(recordformat.Avro))},
	{Rule{"format.protobuf", false, "32-bit floats and some known types of Protobuf had other values"}, 2, anySource(isOf(recordformat.Protobuf))},
	{Rule{"envelope", true, "a decimal that Debezium writes as a text was compared as one"}, 2, anySource(hasEnvelope)},
	{Rule{"explode", false, "every record was invalid, since no expression reads its elements"}, 2, anySource(onlyCountsItems)},
	{Rule{"row_order", false, "first and last took the least and the greatest value among a record's rows"}, 1,
		anySource(func(in *plan.Input) bool { return in.OrdersRows })},
	{Rule{"notes", false, ""}, 1, func(s *plan.Stage) bool { return s.Needs().Shards && anySource((*plan.Input).NotesMatter)(s) }},
	{Rule{"plain_rows", false, ""}, 1, anySource(func(in *plan.Input) bool { return in.Envelope == plan.JobRows })},
	{Rule{"unique", false, "records whose id for unique has a null part counted as one"}, 2, anySource(hasCompositeID)},
	{Rule{"table", true, "a table missed an update whose expression failed, left Kafka Connect's payload unread, and lost a key with over a million pairs"}, 2,
		anySource(func(in *plan.Input) bool { return in.Table })},
	{Rule{"database_types", false, ""}, 1, anySource(convertsDatabaseTypes)},
	{Rule{"database_types", false, "a JSON column of Debezium was read as one string"}, 1, anySource(readsQuotedJSON)},
	{Rule{"large_rows", true, ""}, 1, func(s *plan.Stage) bool { return !s.Needs().Verbatim }},
	{Rule{"quotients", true, "a quotient of decimals was rounded before it was used"}, 1, usesQuotient},
	{Rule{"function.decimal", true, "a decimal beyond 64 bits failed in a cast, a CASE or a ranking"}, 2, castsLargeDecimals},
	{Rule{"late_by_result", true, "a record could be late although the window that counts it was open"}, 1,
		func(s *plan.Stage) bool { return s.ClosedBy != nil }},
	{Rule{"processing_time", true, "records of one partition were ordered by their producers' clocks, and not by offset"}, 1,
		anySource(func(in *plan.Input) bool { return in.ProcessingTime })},
	{Rule{"stateless", true, "a record that was older than the retention could expire before it gave its row"}, 1,
		func(s *plan.Stage) bool { return s.Plan.NeverExpires() }},
	{Rule{"event_watermark", true, "a table's time closed windows early while the events paused"}, 1,
		func(s *plan.Stage) bool { return plan.TablesCloseWindows(s.Plan.Stages) }},
	{Rule{"peak_records", false, ""}, 1, filtersByPeak(false)},
	{Rule{"fold", false, ""}, 2, func(s *plan.Stage) bool { return s.Needs().Owner }},
}

// anySource returns the test for a stage that reads a topic by an input that matches.
func anySource(matches func(*plan.Input) bool) func(*plan.Stage) bool {
	return func(s *plan.Stage) bool {
		return slices.ContainsFunc(s.Inputs, func(in plan.Input) bool { return !in.Staged && matches(&in) })
	}
}

func isOf(format recordformat.Format) func(*plan.Input) bool {
	return func(in *plan.Input) bool { return in.Format == format }
}

func hasUntypedCSV(in *plan.Input) bool {
	untyped := func(f plan.Field) bool { return f.Type == plan.Untyped && f.Number }
	return in.Format == recordformat.CSV && slices.ContainsFunc(in.Fields, untyped)
}

func hasCSVIntegers(in *plan.Input) bool {
	return in.Format == recordformat.CSV && slices.ContainsFunc(in.Fields, func(f plan.Field) bool { return f.Type == plan.Integer })
}

func hasTimeInDigits(in *plan.Input) bool {
	return in.Time.Layout != "" && strings.Trim(in.Time.Layout, "0123456789") == ""
}

func hasEnvelope(in *plan.Input) bool { return in.Envelope != plan.NoEnvelope }

func onlyCountsItems(in *plan.Input) bool {
	return in.Explode != "" && !slices.ContainsFunc(in.Fields, func(f plan.Field) bool { return f.Item })
}

func hasCompositeID(in *plan.Input) bool {
	return in.Unique != nil && expr.Tree(in.Unique).Op == expr.Row
}

// convertsDatabaseTypes reports whether an input may have a database's records, and converts any of their values.
func convertsDatabaseTypes(in *plan.Input) bool {
	converted := func(f plan.Field) bool { return f.Type != plan.Untyped || f.Exact || f.Own == plan.OwnTime }
	mayBeOfDatabase := in.Encoding != nil || plan.HasImages(in.Envelope) || in.Envelope == plan.Upsert
	return in.Connect || in.KeyFormat != 0 || (mayBeOfDatabase && (in.Reading.Mistyped != "" || slices.ContainsFunc(in.Fields, converted)))
}

func readsQuotedJSON(in *plan.Input) bool {
	isJSON := func(f plan.Field) bool { return plan.Column{Nested: f.Nested}.HasPart(plan.Column.IsJSON) }
	return plan.HasImages(in.Envelope) && in.Reading.As.Value == "" && slices.ContainsFunc(in.Fields, isJSON)
}

func castsLargeDecimals(s *plan.Stage) bool {
	return anyPart(func(n *expr.Node) bool {
		return n.Op == expr.Call && n.Name == "decimal" && n.Fields() != nil && (s.Plan.SQLNulls || n.Args[0].Numbers != 0 || n.Args[0].Op == expr.Index)
	})(s)
}

// usesQuotient also looks where no release has pinned the rule: at what makes a record's time and rows, and a function's arguments.
func usesQuotient(s *plan.Stage) bool {
	var programs []*expr.Program
	var takes []plan.Taken
	for i, in := range s.Inputs {
		programs = append(programs, in.Reading.Time, in.Reading.Items)
		if in.Process != nil {
			takes = append(takes, in.Process.Takes...)
		}
		if s.Needs().Processor {
			takes = append(takes, s.Plan.Fold.Events[i].Takes...)
		}
	}
	for _, t := range takes {
		programs = append(programs, t.Program)
	}
	uses := func(p *expr.Program) bool { return p != nil && expr.Tree(p).Has((*expr.Node).UsesQuotient) }
	return s.HasPart((*expr.Node).UsesQuotient) || slices.ContainsFunc(programs, uses)
}

// anyPart returns the test for a stage in whose expressions any part matches.
func anyPart(matches func(*expr.Node) bool) func(*plan.Stage) bool {
	return func(s *plan.Stage) bool { return s.HasPart(matches) }
}
