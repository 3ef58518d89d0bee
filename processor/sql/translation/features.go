package translation

// The features of version 2. Its files may need format 13.
const (
	Scripts          Feature = 2 // scripts of Flink SQL and RisingWave are read
	Numerics         Feature = 2 // quotients and casts to numeric have PostgreSQL's digits, and equal numbers are one key
	TimeTypes        Feature = 2 // times have microseconds, dates are a type, and windows follow their time zone
	TimePatterns     Feature = 2 // a pattern that would misread a time is rejected
	WindowBounds     Feature = 2 // a window's bounds are columns like any other
	ComputedTime     Feature = 2 // a watermark may be for a computed column
	FlatRows         Feature = 2 // a sink may get only the selected columns
	OuterSides       Feature = 2 // the missing side of an outer join is recognized without its event time
	RecordOrder      Feature = 2 // rows with equal times go by the order of their records
	SecondTries      Feature = 2 // a query that one plan rejects is planned in another way
	BoundedQuantiles Feature = 2 // a quantile lies between the least and the greatest value
	LaterStages      Feature = 2 // what a stage can't filter or compute is left to a later step
	DebeziumTables   Feature = 2 // Debezium's times have their units, and its tables need a key
)

// The features of version 3.
const (
	UnionArrival        Feature = 3 // a union keeps the order in which its records arrive
	MistypedNulls       Feature = 3 // a value of the wrong type is null if it is in the script's engine
	RisingWaveFunctions Feature = 3 // functions treat bytes and invalid arguments as RisingWave's do
)

// The features of version 4.
const (
	EngineReaders Feature = 4 // fields are read as the script's engine reads them
	EngineValues  Feature = 4 // casts, bytes, headers and signed zeros have that engine's values
	SummerTime    Feature = 4 // a window that summer time would distort is rejected
)

// The features of version 5.
const (
	SubqueryKeys Feature = 5 // an equality with a subquery's value is in the key of its join
)

// The features of version 6. Its files may need format 17.
const (
	SharedRewrites   Feature = 6 // Watershed's own SQL is rewritten in the same way as scripts
	LongExpressions  Feature = 6 // an expression may have expr.MaxLongBytes
	ProcessingTime   Feature = 6 // processing time follows offsets
	KeptEventTime    Feature = 6 // event time passes through deduplication and OVER
	Delivery         Feature = 6 // sinks get each change, or each final row once
	EffectiveOptions Feature = 6 // a script's options, hints and settings that affect its rows are followed or rejected
	InsertedTables   Feature = 6 // a script's table gives its readers what the script inserts into it
	EngineSinks      Feature = 6 // a script's sinks have its engine's tables, partitions and metadata
	VersionedViews   Feature = 6 // a temporal join can read a view's earlier rows
	EmptyTotals      Feature = 6 // a total of no events has a row, unless Flink gives none
	StartupOffsets   Feature = 6 // a startup mode is an offset, not a time
	SinkKeys         Feature = 6 // a sink's key hides no rows of its view
	EngineRetention  Feature = 6 // a script's results are kept as long as its engine keeps them
	FailuresAreNull  Feature = 6 // an expression of RisingWave that fails is null, and its record counts
)

// The features of version 7. Its files may need format 18.
const (
	Recorded       Feature = 7 // a job records the version of its translation
	BroadcastJoins Feature = 7 // a join with a table or an aggregate needs no equality
	OrderedSets    Feature = 7 // percentiles and mode are exact, and a DISTINCT list stores no duplicates
	JoinTTL        Feature = 7 // the state of a regular join can expire
	SinkDefaults   Feature = 7 // sinks get the defaults of the job's edition
	Clock          Feature = 7 // conditions may compare with the current time
	Batching       Feature = 7 // Flink's intervals for buffers and mini-batches are followed
	TextualTypes   Feature = 7 // UUID and TIME are types
	UnusedSources  Feature = 7 // a file may declare sources that its job does not read
	CastTotals     Feature = 7 // a cast gives its places to a decimal that is computed from a sum of integers
	IntervalDays   Feature = 7 // extract keeps the days of a computed interval apart from its time
	SortedOver     Feature = 7 // window functions may go by any order, over any rows
	KeylessTables  Feature = 7 // Flink's table of changes without a primary key is a multiset
	DistinctJoins  Feature = 7 // a window join drops the duplicates of its sides itself
	ReplacedReads  Feature = 7 // a table's startup mode, read_uncommitted and EARLY_FIRE are reported, and not rejected
	RangeJoins     Feature = 7 // a global join that compares its sides stores them sorted
	MySQLSinks     Feature = 7 // a JDBC sink may write to MySQL
	IcebergSinks   Feature = 7 // a script's Iceberg table gets flat files
	RepeatedHour   Feature = 7 // tumbling windows merge the hour that repeats when summer time ends
	RequiredFields Feature = 7 // json.fail-on-missing-field is followed
)

// The features of version 8. Its files may need format 19.
const (
	DatabaseTypes   Feature = 8 // a source's columns may have the types of PostgreSQL and MySQL, and a date's number is one of days
	SinkZones       Feature = 8 // a JDBC sink's local times are in the script's zone, and its bytes are decoded
	KeyOrder        Feature = 8 // an append topic gets the rows of each key in time order, through every plan
	DerivedKeys     Feature = 8 // an upsert sink without a key gets that of the view's rows, also behind filters and joins
	TypedRankings   Feature = 8 // a ranked row's decimal without a scale can be a key
	Documents       Feature = 8 // JSON is compared by its value, and stays JSON in lists and in flat columns
	LocalTimes      Feature = 8 // a TIMESTAMP has no zone, and converts as in PostgreSQL
	ShortFields     Feature = 8 // to_timestamp reads numbers without their leading zeros
	SetFunctions    Feature = 8 // generate_series, jsonb_each and their like give rows
	Addresses       Feature = 8 // INET is a type
	SelectedKeys    Feature = 8 // grouping sets take positions and aliases, and RisingWave's GROUP BY prefers an item to an ambiguous column
	ListedRows      Feature = 8 // the result of array_agg can be cast to an array of its argument's type
	MoreLookups     Feature = 8 // a lookup's key may have constants, and event time may stand for PROCTIME() beside windows
	KeptKeys        Feature = 8 // a deduplication keeps its keys if its state TTL can't be the job's
	UniqueKeys      Feature = 8 // a view may demand that no rows share its primary key, as Flink's ON CONFLICT does
	NearestJoins    Feature = 8 // a join seeks the nearest row by an inequality
	WholeRows       Feature = 8 // to_jsonb and jsonb_agg take the name of a relation for its row
	KeyedGroups     Feature = 8 // a query that groups by a table's primary key may select its other columns
	ConstantRows    Feature = 8 // VALUES, set-returning functions and a SELECT without FROM have rows without a record
	OuterConditions Feature = 8 // subqueries may follow ALL or ANY, stand in ON, and name the keys of groups or nullable values
	ComparedRows    Feature = 8 // (a, b) < (c, d) compares item by item
	OverAfterGroups Feature = 8 // window functions may read grouping sets, and groups that are joined to a subquery
	ClockValues     Feature = 8 // a comparison with now() may be a value, as in CASE and FILTER
)
