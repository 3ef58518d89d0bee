// Package rows makes a job's rows from the cells that shards keep, and writes them as JSON. It is pure.
//
// A job is a graph of stages. A shard stores what a stage has received: partial aggregates, or whole input records. This package computes
// the stage's result rows from that state whenever they are read. A [Maker] computes aggregates and selects. Joins and OVER have the
// packages join and over below this one, each with a [Reader]. Those read records with a [Scanner], and make rows with an [Output].
// Nothing here writes to the state. DESIGN.md gives the reasons for the design.
//
// # Operators
//
// Each family of operators is explained at the top of one file, with its inputs, state, invariant, an example, and the path of a change.
// Read changes.go first: it has the part of that path which all families share.
//
//	family                             begins in        continues in
//	aggregates in windows              rows.go          hops.go, windows.go, sessions.go, totals.go
//	select and union                   selected.go
//	deduplication                      records.go       cells.go
//	Top-N                              leading.go
//	tables                             version.go       revision.go, patch.go, sweeps.go
//	joins                              join/doc.go, which lists the kinds, and says how to add one
//	OVER and MATCH_RECOGNIZE           over/doc.go
//
// In the examples, +x adds a row and -x withdraws one. Each line is one change, whose output is passed on before the next change arrives.
// A row that is withdrawn and added again with the same values is not shown.
//
// # Terms
//
// Of the state:
//
//   - A slot is a state entry, sorted by time, key and class ([crdt.Slot]). Except in sessions, its time is the end of its last window.
//   - A cell is the value of a slot.
//   - An origin is the region whose topics have given a cell. Each origin has its own copy of a slot, and readers merge the copies.
//     The slots that an earlier stage feeds are in a copy of their own.
//   - A record is one input row: an event from a topic, a row of a table, or a row that an earlier stage has fed to this one.
//   - A name identifies a record or a result row among those of one key. It ends the key of a slot that keeps a record (package record).
//   - A bundle is one slot for several small records of one key and partition, whose times are in the same 1,024 ms ([record.Bundle]).
//   - A slice is one step of overlapping windows. A slot of class k is left out of the first k of them, as when its records came late.
//   - A position is an order-preserving prefix of a value. A sorted input has it in its names in place of the event time.
//
// Of reading records (scanner.go):
//
//   - A lane is one slot time that a window reads. A window of slices has a lane for each slice within its reach; others have one lane.
//   - A seeker has a cursor for each origin, and merges them (store.go). Moving it forwards is cheap.
//   - A page is a buffer of decoded records of one key, input and lane. It is full at 1,024 records or 1 MiB.
//   - A scan reads one input's records of one key in a range of times, page by page. It returns them in runs, each sorted by time.
//   - A probe is a scan that fills its page in doubling steps, for a caller that may stop at the first record.
//   - A pass is one of several reads of the same slots, for a result that does not fit in memory (passes.go, groups.go, join/inorder.go).
//   - A seam is the time at which an outer interval join takes over from an earlier version of its job, with another interval ([plan.Seam]).
//
// Of changes:
//
//   - A moment is one of the two states that are compared: before or after. A record that is equal in both has the moment always.
//   - A mark is the stored note that a key or a slot has changed ([ChangeMark]).
package rows
