// Package format numbers the formats of a shard's log and store, and names what each one brings.
//
// A format rises whenever a log or a store may contain something new. A build writes nothing above the format that is in
// force, so two builds work side by side. A format that has landed never changes, so a release adds few.
// The versions that jobs pin have their formats in processor/job/builtins.go.
package format

// Newest is the format that this code introduces.
const Newest = 20

// Previous is the format of the last release.
const Previous = 19

// Each constant is the first format that has a feature.
const (
	Tags        = 2  // a job has a random tag in its names in Kafka
	DrawnActors = 2  // a region draws the actor of its writes to tables
	Resume      = 2  // a stopped source can continue
	CursorTopic = 4  // the cursors of Kafka sinks have a topic of their own; earlier builds write them beside the rows
	Verdicts    = 5  // regions can skip a record that crashes its processor
	TakeBack    = 5  // a removed node can be added again; earlier builds refuse its name until they restart
	Expiry      = 6  // an Advance says by which horizon its worker judged it
	PinnedMarks = 7  // a shard pins the marks that other regions need
	PackedHeads = 7  // a fold's progress may be compressed
	Provisional = 8  // the registry goes on under a provisional epoch; earlier builds add entries that no region copies
	Lineages    = 9  // a job has several generations and a timeline
	Stages      = 10 // a shard keeps records and later stages
	Eras        = 11 // marks are stored in eras
	TableParts  = 11 // a table's sets may have parts
	Refill      = 12 // an outbox can be told that its sink has lost rows
	CellParts   = 12 // a store may keep the sets of large cells in parts
	TTL         = 13 // old events and the deletes of tables leave a global window
	Feeds       = 13 // one command carries the Feeds of several shards
	SortedSlots = 13 // a later stage keeps what it can't subtract in sorted slots
	Graphs      = 13 // any stage reads topics and any earlier stages
	Marks       = 13 // the outboxes of a job with stages have marks in place of dirty rows
	Repair      = 13 // sinks are read back and repaired
	Absence     = 13 // unreadable sources are left out one by one, and a deployment has defaults for outages
	History     = 13 // a switch keeps the history that a replay cannot read
	Caveats     = 13 // a stage keeps the caveats of the rows that it was fed
	RevisedSQL  = 13 // jobs pin OVER, semi-joins, and the corrections of the second translation
	Imports     = 14 // jobs have the types, functions and sinks that scripts of other engines need
	Scopes      = 14 // a job's state may stay in its region
	Recall      = 15 // a region takes back a dropped delete that hides a version in another
	Segments    = 16 // Raft's log keeps the data of large entries in files of their own
	Engines     = 16 // jobs read JSON and compute decimals as other engines do
	Undo        = 16 // the jobs of one file begin paused, and can be taken back; earlier builds send their rows and never start them
	Lossless    = 17 // jobs pin the versions in which no default drops or replaces a record
	MaxLag      = 17 // a job may bound how far a region lags before its sources are left out
	LongExprs   = 17 // an expression may have more than 4,096 bytes
	Hiding      = 17 // expired events leave the rows while the horizon waits for a region
	Chains      = 17 // a job counts each row of another job's topic once, from whichever region it comes
	AdoptedSink = 17 // a sink keeps the keys, partitions and table names of the engine that wrote it before
	Layouts     = 17 // a sink keeps the layout that its target already has
	Delivery    = 17 // a row goes to later stages at once, and to sinks as soon as it is final
	Completion  = 17 // a half-applied file completes or rolls back by itself
	FixedEpoch  = 17 // the epoch of rows that every region writes to its own topics does not follow the owners
	StopCauses  = 17 // a stopped source has a code beside its message
	Watches     = 17 // a shard's leader tells the workers which jobs other regions read
	Succession  = 17 // a deposed owner adds no entry to the registry after one of its successor's
	Cutovers    = 18 // a generation takes over from another at an offset of each partition
	Inheritance = 18 // a changed job takes the state of each input from the generation before it
	Restating   = 18 // an upsert topic restates keys for consumers that come from another region
	Editions    = 18 // a job may have today's defaults for its sinks and its parallelism
	Evolution   = 18 // jobs pin the versions that follow changes of their sources
	LargeRows   = 18 // a row may have more than 1 MiB
	InlineFiles = 18 // a checkpoint's manifest contains its small files
	SinkWriters = 18 // each sink says which regions write it, and upserts say which revisions are comparable
	FlatFiles   = 18 // a files sink may append flat rows
	MoreScripts = 18 // sources can require all fields, and merge the hour that repeats; lists have `without`
	MySQLSinks  = 18 // a job may write to MySQL
	EagerSinks  = 18 // the command that closes a sink's batch may open the next
	LeanJoins   = 18 // a join stores no duplicates, and no rows that can't be the maximum that they are joined with
	Registers   = 18 // a later stage keeps the registers of approx_distinct and the frequencies of topk in sorted slots
	SortedInput = 18 // a join or an over may store an input in the order of a value
	Broadcasts  = 18 // a join without an equality spreads its rows by a hash
	FrozenRows  = 18 // sinks may keep the rows that a ttl expires
	WholeJoins  = 18 // jobs pin the versions in which a join keeps all its rows
	Clock       = 18 // a job reads the current time from a topic, and deletes the records that it has passed
	Parallelism = 18 // a generation may run on a range of the shards
	RankedRows  = 18 // a later stage deletes the sorted slot of a ranked row without reading it
	MoreTypes   = 18 // jobs read UUIDs and times of day, and write Avro's enums
	EventCopies = 18 // a source of events may read the copy of a compacted topic
	SharedFeeds = 18 // the Feeds that share a command may have slots
	KeptOrder   = 19 // a select's rows may lie on the shard of some of their columns
	UpsertOrder = 19 // of two upserts with revisions and one time, the later one in the partition counts
	TableCopies = 19 // jobs read and write the column types of databases
	Documents   = 19 // jobs compare JSON by its value, and sinks know the columns that hold it
	LocalTimes  = 19 // jobs convert times without a zone as PostgreSQL does
	MoreSQL     = 19 // jobs have functions for series, the fields of JSON and IP addresses, and joins with the nearest row
	Catalog     = 19 // the registry's entries travel in the owned log, forks are merged, and only a purge drops state
	Consistent  = 19 // records may wait in an inbox, until a step merges those of a cut
	SmallJobs   = 19 // a job with automatic parallelism starts on one shard; earlier builds would refuse a change that needs all
	CommitMarks = 19 // mirrors mark their commits in base64, which earlier builds would take for a consumer's
	ShortClock  = 19 // the clock's topic loses old ticks, at which earlier builds would stop
	FrozenCopy  = 19 // a topic gets the frozen rows that only other regions' topics have
	Upstreams   = 19 // a new job may begin with a copy of the state of a view that it reads
	AutoPartial = 19 // jobs and their default may say `partial: auto`
	Inline      = 19 // a small command feeds the later stages whose rows stay on its shard

	Declarations = 19 // the catalog keeps sources, views and functions of SQL, and jobs may be applied on a condition

	Defaults  = 20 // job files have one set of defaults; processor/migrate converts those of earlier formats
	Skips     = 20 // an operator may skip the records at which a partition stops
	Withheld  = 20 // a stage knows which of its input's windows have withheld rows, and a leader notes those of its shard
	ItemOrder = 20 // jobs have the functions nulls_last and json_spaced
	Unchecked = 20 // a job names the regions that have yet to check the topics of its tables
	Filling   = 20 // an outbox knows which of its topics lack the rows from before they were added
)
