// Package rows makes a job's rows from the cells that shards keep, and writes them as JSON. It is pure.
//
// A job is a graph of stages. A shard stores what a stage has received: partial aggregates, or whole input records. This package computes
// the stage's result rows from that state whenever they are read. A [Maker] computes aggregates and selects, and a [JoinReader] computes
// joins and OVER. Neither writes to the state. DESIGN.md gives the reasons for the design.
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
//	equi-join                          join.go          joinchanges.go, joinscan.go, guides.go
//	interval join                      joinscan.go      join.go, joinchanges.go, filters.go, seam.go
//	outer, semi and anti join          joinscan.go      join.go, joinchanges.go
//	range join                         range.go         rangechanges.go, moves.go
//	temporal join (lookup)             lookup.go        lookupchanges.go, lookuppatch.go, trim.go
//	OVER in the order of event time    over.go          overchanges.go, overresume.go, overcache.go
//	OVER in any other order            oversorted.go    oversortedchanges.go, overblocks.go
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
// Of reading a join:
//
//   - A partner of a record is a record of the other input that matches it. A pair is the row of a record and one partner.
//   - A single is the row of one record by itself, in an outer, semi or anti join.
//   - A lane is one slot time that a window reads. An interval join has a lane for each slice within its reach; other joins have one lane.
//   - A seeker has a cursor for each origin, and merges them (store.go). Moving it forwards is cheap.
//   - A page is a buffer of decoded records of one key, input and lane. It is full at 1,024 records or 1 MiB.
//   - A scan reads one input's records of one key in a range of times, page by page. It returns them in runs, each sorted by time.
//   - A probe is a scan that fills its page in doubling steps, for a caller that may stop at the first record.
//   - A pass takes each record of one input, and finds its partners in a range of times. The passes of passes.go, inorder.go and groups.go
//     are something else: repeated reads of a result that does not fit in memory.
//   - A guide is the separate copy of a fed input's slots. If it has few keys in a window, an inner or semi join skips all other keys.
//   - A seam is the time at which an outer interval join takes over from an earlier version of its job, with another interval ([plan.Seam]).
//
// Of changes:
//
//   - A moment is one of the two states that are compared: before or after. A record that is equal in both has the moment always.
//   - A mark has two meanings. In this package and in a shard's outbox it is a change marker ([ChangeMark]): it names a key or a slot that
//     has changed. A [crdt.Mark] is a place in a log: an offset with the hash of all records before it. This package does not use that one.
//     The method [Sweepable.Mark] is neither.
//
// # Adding a kind of join
//
// A join's [plan.JoinKind] says which records are partners, and its [plan.JoinType] says which rows they give. A new type needs a name in
// [plan.JoinTypes] and a rule in [pairing.RuleOf], which SQL queries use too. A new kind takes these steps:
//
//  1. Declare it in processor/plan/select.go. Add its parameters to Select.describe, and its name to Stage.Kind in graph.go.
//  2. Parse it in processor/job/join.go, and give it a window in impliedWindow (stagewindow.go). Translate SQL in processor/sqljob/join.go.
//  3. Pin it, so that older builds do not run it: in Select.pin, and with a row in processor/job/builtins.go that names a new format.
//  4. If it needs its records in another order, name their slots in Operator.Kept (processor/operator) and Relay.place (processor/relay).
//  5. Check windowsOf in region/internal/state/outbox/joins.go. It must return all windows whose rows a changed slot can affect.
//  6. If a record's partners are a range of times, add passes to passesOf and lanes to [NewJoinReader]. These serve both Rows and Changes.
//     Otherwise write two methods, as rangeJoin has: one for all rows of a key, which JoinReader.join calls, and one for their changes,
//     which JoinReader.changeKey calls. Both read with scans, and make rows with pairWith and alone.
//  7. Add it to anyJoin and naiveJoin in join_test.go. The tests compare Rows with trying all pairs, and Changes with two calls of Rows.
//
// For a new type or kind, also review each test of Join.Kind and Join.Type, here and in processor/job. Many of them choose shortcuts.
package rows
