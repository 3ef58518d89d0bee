package shard

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Bounds of commands, beside those of the catalog. Decoding refuses more with ErrCommand.
const (
	MaxReason   = 1 << 10 // bytes of a reason
	commandHead = 2       // kind and format precede every command's body
)

// Command is one entry of a shard's replicated log. rules lists its possible types.
type Command = catalog.Body

// Kind says which command an encoding holds. The numbers are on disk.
type Kind uint8

// Kinds is one above the greatest possible kind.
const Kinds = 1 << 8

// The kinds of commands. The gaps, and most numbers from 128 up, are those of catalog.Commands and catalog.Tells.
const (
	KindAddGeneration Kind = iota + 1
	KindUpdateGeneration
	KindDropGeneration
	KindAddSources
	KindAdvance
	KindHorizon
	KindIdle
	KindReach
	KindStagingBegin
	KindStagingChunk
	KindStagingAbandon
	KindInstall
	KindPlan
	KindDone
	_
	_
	KindCatalogCopy
	KindSourcesDecided
	KindSourceStopped
	KindCheck
	KindRaise
	KindNote
	_
	_
	KindTellTables
	KindOwn
	KindRejoin
	KindOwnStage
	KindOwnChunk
	KindOwnUnstage
	KindDiscard
	KindTableWrite
	KindTableForward
	KindTableClose
	KindTableBegin
	KindTableFloor
	KindTableStage
	KindTableChunk
	KindTableAdopt
	KindTableMerge
	KindTableAbandon
	_
	KindTellRegions
	_
	KindHoldLog
	KindTellSeals
	KindInherit
	KindUnsent
	KindSourceResumed
	KindTableSweep
	_
	KindOutlet
	_
	_
	_ // reserved: region/node/migrate finds it in old logs
	KindRepair
	kindEnd // the next free number
)

// SourceMark is a source and a mark of it.
type SourceMark struct {
	Source crdt.Source
	Mark   crdt.Mark
}

// AddGeneration tells the shard of a live generation in its region's catalog; a shard accepts Advances only for those.
// Repeating it changes nothing. A different file under the same id is refused.
type AddGeneration struct {
	ID      crdt.GenerationID
	Name    string // the job's
	File    []byte
	Meaning [32]byte // as in catalog.JobApply
	Pinned  []job.Pinned
	Secret  rowid.Secret
}

// UpdateGeneration replaces a generation's file by one of the same meaning, and gives it the fixed epoch or takes that away.
type UpdateGeneration struct {
	ID      crdt.GenerationID
	File    []byte
	Meaning [32]byte
	// FixedEpoch says whether the generation has plan.FixedEpochPin from now on.
	FixedEpoch bool
	// Edition says the same of the pin of catalog.HasEdition.
	Edition bool
}

// DropGeneration removes a generation with all its state.
type DropGeneration struct{ ID crdt.GenerationID }

// AddSources adds sources of one origin at their first points, and declares the origin: from then on, the shard's points
// cover everything the origin contributes. It travels between regions in the origin's own order, and is their only way to
// learn first points.
type AddSources struct {
	Generation crdt.GenerationID
	Origin     crdt.RegionID
	Sources    []crdt.SourcePoint // in crdt.CompareSources order, all of Origin
}

// Advance is a crdt.Advance as it was proposed. It travels to other regions uncut: their horizon may be lower.
type Advance struct{ crdt.Advance }

// Horizon raises the horizon to H, if it is below. The proposer must ensure that H is no higher than any region's Floor.
type Horizon struct {
	Generation crdt.GenerationID
	H          int64
}

// Idle sets or clears the idle flags of sources, each only if the source is still at the named mark.
type Idle struct {
	Generation crdt.GenerationID
	Sources    []SourceMark
	Idle       bool
	// Through is 0, or the time up to which no more records are expected of the idle sources, by their worker's clock.
	// It counts only in a job that FollowsClock, or is Consistent.
	Through int64
}

// Reach says which regions can't be reached, and which of those each generation fires without. It replaces what the last
// one said. Lists are sorted. A leader excludes none, since Absent does that for single sources.
type Reach struct {
	Unreachable []crdt.RegionID
	Excluded    []Exclusion
}

// Exclusion names the regions that a generation fires without.
type Exclusion struct {
	Generation crdt.GenerationID
	Regions    []crdt.RegionID
}

// StagingBegin opens a new copy of an origin, to be filled by chunks; one that was open before is dropped. The result's
// Copy is its number.
type StagingBegin struct {
	Generation crdt.GenerationID
	Origin     crdt.RegionID
}

// StagingChunk adds cells to the open copy. Chunks are numbered from 0, and each is accepted once, in order.
type StagingChunk struct {
	Generation crdt.GenerationID
	Origin     crdt.RegionID
	Copy       uint32
	Number     uint32
	Deltas     []crdt.Delta
}

// StagingAbandon drops the open copy, if it has that number.
type StagingAbandon struct {
	Generation crdt.GenerationID
	Origin     crdt.RegionID
	Copy       uint32
}

// Install switches an origin to the open copy.
type Install struct {
	crdt.Install
	Chunks uint32 // how many chunks the copy has; another number staged is refused
	// Confirmed are this shard's marks that the sender, or this region's copy of the log, has found on the way to
	// Install.To.
	Confirmed []SourceMark
	// Failures is inherit.Conversion.Failures of a copy that was converted.
	Failures uint32
}

// CatalogCopy copies the owner's catalog entries, in order of position.
type CatalogCopy struct{ Entries []catalog.Entry }

// SourcesDecided records on shard 0 the first points of this region's sources, before any shard is told: they are decided
// once.
type SourcesDecided struct {
	Generation crdt.GenerationID
	Sources    []catalog.Decided // in crdt.CompareSources order
}

// SourceStopped records on shard 0 that a source's log does not fit its point.
type SourceStopped struct {
	Generation crdt.GenerationID
	Source     crdt.Source
	Reason     string
	Cause      string // a log.Cause, or ""
}

// MaxCause bounds the Cause of a SourceStopped.
const MaxCause = 32

// SourceResumed undoes a SourceStopped: the log fits again. It is refused once a seal of the log was proposed.
type SourceResumed struct {
	Generation crdt.GenerationID
	Source     crdt.Source
}

// Check carries the proposer's hash chain at an index; a replica whose own differs there stops.
type Check struct {
	Index uint64
	Chain crdt.Hash
}
