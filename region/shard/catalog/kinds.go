package catalog

import (
	"github.com/watershed-db/watershed/crdt"
)

// This file lists all that the catalog knows. Numbers, names and formats are stored or exported, and never change.
// Catalog commands share their numbers with a shard's other commands: new ones take numbers from 128 up.

// Commands has a row for each command that adds an entry.
var Commands = []CommandKind{
	{Kind: Kind{15, 1, "job_apply"}, New: newCommand[JobApply], Grows: true},
	{Kind: Kind{16, 1, "job_delete"}, New: newCommand[JobDelete]},
	{Kind: Kind{23, 1, "register_table"}, New: newCommand[RegisterTable], Grows: true},
	{Kind: Kind{24, 1, "unregister_table"}, New: newCommand[UnregisterTable]},
	{Kind: Kind{42, 1, ""}, New: newCommand[ChangeRegion]},
	{Kind: Kind{44, 1, ""}, New: newCommand[SealLog]},
	{Kind: Kind{51, 2, "job_apply_tagged"}, New: newCommand[JobApplyTagged], Grows: true},
	{Kind: Kind{53, 5, "enter_verdict"}, New: newCommand[EnterVerdict]},
	{Kind: Kind{128, 9, "set_lineage"}, New: newCommand[SetLineage]},
	{Kind: Kind{129, 9, "job_begin"}, New: newCommand[JobBegin], Grows: true},
	{Kind: Kind{171, 13, "set_defaults"}, New: newCommand[SetDefaults]},
	{Kind: Kind{176, 16, "job_undo"}, New: newCommand[JobUndo]},
	{Kind: Kind{190, 17, "job_batch"}, New: newCommand[JobBatch], Grows: true},
	{Kind: Kind{200, 19, "agree"}, New: newCommand[Agree]},
	{Kind: Kind{201, 19, "settle_conflict"}, New: newCommand[SettleConflict]},
	{Kind: Kind{220, 19, "declare"}, New: newCommand[Declare], Grows: true},
	{Kind: Kind{221, 19, "job_swap"}, New: newCommand[JobSwap], Grows: true},
}

// Tells has a row for each part of the catalog that every shard keeps as it was told.
var Tells = []TellKind{
	{Kind: Kind{54, 5, "tell_verdicts"}, New: newTell[TellVerdicts], Op: VerdictEntered, Record: "V"},
	{Kind: Kind{130, 9, "tell_lineages"}, New: newTell[TellLineages], Op: JobSet, Record: "RL"},
}

// What catalog entries do. The numbers are on disk.
const (
	JobAdded   EntryOp = iota + 1 // a new generation: its id is the entry's
	JobUpdated                    // a different file with the same meaning
	JobDeleted
	TableAdded // a new table: its id is the entry's
	TableDropped
	RegionAdded // or it stays after all
	RegionLeaves
	RegionRemoved
	LogSealed        // File is the encoded Seal
	VerdictEntered   // File is the encoded Verdict
	JobSet           // it has only a Lineage
	DefaultsSet      // File is the encoded Defaults
	BatchBegun       // File is the number of its Followers
	Agreed           // File is the encoded Agreement
	VersionChosen    // the version that it Follows is to stand; Name is the subject
	VersionDiscarded // the version that it Follows is given up; Name is the subject, and File the reason
	Declared         // File is the SQL of the declaration with that Name; empty if it is dropped
)

// ops has a row for each EntryOp.
var ops = map[EntryOp]opRule{
	JobAdded:       {format: 1, enter: (*Catalog).enterJob},
	JobUpdated:     {format: 1, enter: (*Catalog).enterJob},
	JobDeleted:     {format: 1, enter: (*Catalog).enterJob},
	TableAdded:     {format: 1, enter: (*Catalog).enterTable},
	TableDropped:   {format: 1, enter: (*Catalog).enterTable},
	RegionAdded:    {format: 1, enter: (*Catalog).enterRegion},
	RegionLeaves:   {format: 1, enter: (*Catalog).enterRegion},
	RegionRemoved:  {format: 1, enter: (*Catalog).enterRegion},
	LogSealed:      {format: 1, enter: (*Catalog).enterSeal, value: func(r *Reader) { r.Seal() }},
	VerdictEntered: {format: 5, enter: (*Catalog).enterVerdict, value: func(r *Reader) { r.Verdict() }},
	JobSet:         {format: 9, enter: func(*Catalog, Entry) {}},
	DefaultsSet:    {format: 13, enter: (*Catalog).enterDefaults, value: func(r *Reader) { r.defaults() }},
	BatchBegun:     {format: 17, enter: func(*Catalog, Entry) {}, value: func(r *Reader) { r.UvarintTo(maxBatchJobs) }},

	Agreed:           {format: 19, enter: (*Catalog).enterAgreement, value: func(r *Reader) { r.agreement() }},
	VersionChosen:    {format: 19, enter: func(*Catalog, Entry) {}},
	VersionDiscarded: {format: 19, enter: func(*Catalog, Entry) {}},
	Declared:         {format: 19, enter: (*Catalog).enterDeclaration},
}

// parts holds what ops keep in a Catalog. Its clones share the values, so an op replaces a value and never changes it.
type parts struct {
	defaults Defaults
	verdicts map[crdt.GenerationID][]Verdict
	lineages map[string]Lineage           // by job
	jobOf    map[crdt.GenerationID]string // for the generations in lineages
	whole    map[crdt.GenerationID]int64  // see WholeFrom; the region records it, and no op

	declarations map[string][]byte // their SQL, by name
}
