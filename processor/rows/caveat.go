package rows

// Caveat is a way in which a stage's rows lack something although every record has counted, or come late. For some of them,
// rows are Withheld.
type Caveat uint8

// The caveats. Their numbers are stored.
const (
	ListCut Caveat = iota
	TopKCut
	PairsCut // no join gives it, but a stored stage may have it
	RowCut
	BeforeTable
	SlowJoin
	UnknownValue
	AssumedFilter
	FailedExpression
	NoBreak

	// CaveatKinds is how many there are.
	CaveatKinds = iota
	// StoredCaveats is how many of them shards pass on and store. Only the replica that finds a later one knows it.
	StoredCaveats = SlowJoin
)

var caveatTexts = [CaveatKinds]string{
	ListCut: "a list or a ranking has more than 1 MiB of values (a long ranking of rows 16 MiB): keep fewer or smaller values, break its ties, or group by more columns",
	TopKCut: "a topk, exact percentile, mode or distinct list has more than 4 MiB of different values: " +
		"round them, use the approximate quantile, or count each value in a stage",
	PairsCut: "a key of a join has lost its rows, since it had more than a million pairs in a window: replay the job",
	RowCut: "a value, a key or a frame exceeds a limit on its size: keep fewer or smaller values, or group by more columns; " +
		"or a pattern exceeds the limits of an attempt",
	BeforeTable: "events are older than the first version of their table's row, and find none: that table's rows hold from their $timestamp, " +
		"unless it names a time of its own (WATERMARK in SQL); a join without a lookup reads its current rows",
	SlowJoin: "a join compares more than a million pairs of records for one key, or a pattern takes as many steps, so its rows are right but may be slow to come: " +
		"join on more equal columns, or within a window or an interval of event time; if it compares its sides by < or >, set join.sorted = true in SQL",
	UnknownValue: "an update leaves out a large value that has not changed, or has null for an array that may be one, and the job does not know that " +
		"value: give the table REPLICA IDENTITY FULL, and write the row again or take a new snapshot",
	AssumedFilter: "a table's filter reads an unchanged value that the job has not stored before it was changed, so the row stays on its side " +
		"of the filter: take a new snapshot of the table",
	FailedExpression: "an expression fails, as by a division by zero, an overflow or a cast: correct the data, " +
		"or guard the expression with NULLIF, CASE or TRY_CAST",
	NoBreak: "the possible matches of a pattern's key have overlapped for longer than over.lookback, so the job keeps all records since they began, " +
		"until that key pauses or has an event that fits no match: use SKIP TO NEXT ROW, or a shorter WITHIN",
}

// String says what is missing, and what to do.
func (c Caveat) String() string { return caveatTexts[c] }

// Cuts reports whether rows are withheld for it.
func (c Caveat) Cuts() bool { return c < BeforeTable || c == UnknownValue || c == FailedExpression }

// Note tells the span's Caveat, if it has one.
func (s *Span) Note(c Caveat, end int64) {
	if s.Caveat != nil {
		s.Caveat(c, end)
	}
}
