package migrate

import "github.com/watershed-db/watershed/processor/plan"

// Stored returns the layout that a job has by its pins. A job pinned a version only if it had a use for it, so most of what is set here
// concerns no part of the job.
func Stored(pins Pins) plan.Stored {
	before := func(name string, version uint16) bool { return pins[name] > 0 && pins[name] < version }
	return plan.Stored{
		SourceOrder:  pins["source_order"] > 0,
		UniqueRows:   pins["unique_rows"] > 0,
		KeepsDeletes: pins["table_deletes"] == 0,
		FixedEpoch:   pins[plan.FixedEpochPin] > 0,

		PartitionTimes:   before("table", 2),
		WholeRows:        pins["patches"] == 0,
		UntaggedRows:     pins["sweeps"] == 0,
		UnrankedTopics:   pins["rebuilds"] == 0,
		UnrankedUpserts:  pins["upsert_revisions"] == 0,
		UnorderedUpserts: pins["upsert_revisions"] < 2,
		ShortRankings:    pins["long_rankings"] == 0,
		UntypedConnect:   pins["connect"] == 0,
		FloatDecimals:    before("connect", 2) || before("format.avro", 3) || before("format.protobuf", 3),
		UntypedNumbers:   before("nulls", 2),
		TextExtremes:     before("aggregate.min", 2) || before("aggregate.max", 2),
		TextDecimals:     before("envelope", 2),
		ValueFields:      before("expression", 2) && pins["record"] == 0,
		UnbundledCuts:    pins["consistent"] > 0,

		// Shards never got the pins of a sink that was added to a running job, and wrote it in its first form.
		RowInNames: pins["sink.valkey"] < 2,
		HashedKeys: pins["sink.kafka.form"] < 2,
	}
}
