package plan

import "github.com/watershed-db/watershed/internal/lists"

// FilePin marks a stored file that is read as it is. One without it is of an earlier release, and passes through processor/migrate.
const FilePin = "file"

// FixedEpochPin is the name of Stored.FixedEpoch.
const FixedEpochPin = "fixed_epoch"

// Stored says where and how a generation's state lies, and what its sinks hold, as far as its file does not. No file can set it.
// A change in place keeps it.
type Stored struct {
	// These are decided when a generation begins.

	SourceOrder  bool // see Stage.BySource
	UniqueRows   bool // see Input.UniqueRows
	KeepsDeletes bool // no retention ends the deletes of its tables
	// FixedEpoch says that no owner has ever written the job's topics, so the epoch in those does not follow the owners of its shards.
	// A job never gains it, and loses it once an owner emits its rows or those of a replay, since no later row could outrank those.
	FixedEpoch bool
	// Lookups says that stages are virtual where they can be. The last one is only with VirtualResult.
	Lookups, VirtualResult bool
	// Cuts says that the job is Consistent unless its file says otherwise.
	Cuts bool

	// Only the state that an earlier release has begun has these.

	PartitionTimes   bool // as in Input
	WholeRows        bool // no input Patches
	UntaggedRows     bool // no input FollowsSweeps
	UnrankedTopics   bool // no input FollowsRebuilds
	UnrankedUpserts  bool // no input RanksRevisions
	UnorderedUpserts bool // no input OrdersRevisions
	ShortRankings    bool // no ranking is aggregate.Roomy
	UntypedConnect   bool // no input reads the schemas of Kafka Connect
	FloatDecimals    bool // no input KeepsDecimals
	UntypedNumbers   bool // no stage has SQLNumbers
	TextExtremes     bool // min and max hold the texts of CSV's untyped columns, and not the numbers that these spell
	TextDecimals     bool // the same for the decimals that Debezium writes as texts
	ValueFields      bool // $key and the like are fields of a record's value
	UnbundledCuts    bool // the job is Consistent, and no input Bundles

	// These say the same of a sink, and pass to a replay that shares it.

	RowInNames bool // no Valkey sink is Addressed
	HashedKeys bool // a flat topic inherits keys only if it has an encoding
}

func (s *Stored) byName() map[string]*bool {
	return map[string]*bool{
		"source_order": &s.SourceOrder, "unique_rows": &s.UniqueRows, "keeps_deletes": &s.KeepsDeletes, FixedEpochPin: &s.FixedEpoch,
		"lookups": &s.Lookups, "virtual_result": &s.VirtualResult, "cuts": &s.Cuts,
		"partition_times": &s.PartitionTimes, "whole_rows": &s.WholeRows, "untagged_rows": &s.UntaggedRows, "unranked_topics": &s.UnrankedTopics,
		"unranked_upserts": &s.UnrankedUpserts, "unordered_upserts": &s.UnorderedUpserts, "short_rankings": &s.ShortRankings,
		"untyped_connect": &s.UntypedConnect, "float_decimals": &s.FloatDecimals, "untyped_numbers": &s.UntypedNumbers,
		"text_extremes": &s.TextExtremes, "text_decimals": &s.TextDecimals, "value_fields": &s.ValueFields, "unbundled_cuts": &s.UnbundledCuts,
		"row_in_names": &s.RowInNames, "hashed_keys": &s.HashedKeys,
	}
}

// Names returns the names of the fields that are set, in order. A generation with FilePin has them as pins.
func (s Stored) Names() []string {
	fields := s.byName()
	return lists.Filter(lists.SortedKeys(fields), func(name string) bool { return *fields[name] })
}

// StoredOf is the inverse of Names.
func StoredOf(pins map[string]uint16) (s Stored) {
	for name, field := range s.byName() {
		*field = pins[name] > 0
	}
	return s
}
