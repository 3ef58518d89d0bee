// Package join makes the rows of a stage that joins two inputs. It is pure. Package rows defines the terms of the state, and
// rows/changes.go tells how a change gets here.
//
// A join stores the records of both inputs, and no pairs. Its rows are computed when they are read, in three layers:
//
//   - A [Reader] (reader.go) visits windows and keys: all of them for Rows, and the marked ones for Changes.
//   - A kind finds the partners of the records there. kindOf (reader.go) chooses it.
//   - The pairer (pairer.go) serves all kinds. It has the [rows.Scanner] that reads records, tests `on`, and makes the rows.
//
// Each kind is a type, whose file opens with its inputs, state, invariant, an example, and the path of a change.
//
//	kind             partners are                                 begins in      continues in
//	equiJoin         all records of the key in the window         equi.go        legs.go, singles.go
//	intervalJoin     those within an interval of event time       interval.go    legs.go, singles.go
//	rangeJoin        those whose value lies within bounds         range.go       rangechanges.go
//	nearestJoin      those whose value is nearest to a bound      nearest.go
//	lookupJoin       the version of a table's row as of a time    lookup.go      lookupchanges.go, rows/asof.go
//
// [plan.JoinKind] has only three values: a join that is InWindow is a rangeJoin or a nearestJoin if it has a Join.Range,
// and otherwise an equiJoin.
// singles.go explains the outer, semi and anti joins. marked.go finds a key's changed records.
//
// # Terms
//
//   - A partner of a record is a record of the other input that matches it. A pair is the row of a record and one partner.
//   - A single is the row of one record by itself, in an outer, semi or anti join.
//   - A leg takes each record of one input, and finds its partners in a range of times.
//   - A guide is the separate copy of a fed input's slots. If it has few keys in a window, an inner or semi join skips all other keys.
//
// # Adding a kind
//
// A join's [plan.JoinKind] says which records are partners, and its [plan.JoinType] says which rows they give. A new type needs a name in
// [plan.JoinTypes] and a rule in [pairing.RuleOf], which SQL queries use too. A new kind takes these steps:
//
//  1. Declare it in processor/plan/select.go, as a JoinKind or as a field like Join.Range. Add its parameters to Select.describe, and its
//     name to Stage.Kind in graph.go. If it cuts time into slices, SlicesTime there must match that name; it goes by the suffix.
//  2. Parse it in processor/job/join.go, and give it a window in impliedWindow (stagewindow.go). Translate SQL in processor/sqljob/join.go.
//  3. If it needs its records in another order, name their slots in Operator.Kept (processor/operator) and Relay.place (processor/relay).
//  4. Check windowsOf in region/shard/outbox/joins.go. It must return all windows whose rows a changed slot can affect.
//  5. Write a type here that embeds the pairer and has the methods all and change, and give it a case in kindOf. It reads with the
//     Scanner, and makes rows with pairWith and alone, or with changePair and tellSingle; rangeJoin is an example. If a record's partners
//     are a range of times, embed legJoin and add legs, as intervalJoin does. Set pairer.timed if its rows have their records' times, and
//     call Scanner.ReadSlices if a window reads several slices.
//  6. Add it to anyJoin and naiveJoin in join_test.go. The tests compare Rows with trying all pairs, and Changes with two calls of Rows.
//
// Guides assume that a key has no row of an inner or semi join unless both inputs have it in the window's lanes. If that is not true of the
// new kind, exclude it in [Reader.Guide]. Also review each test of Join.Kind and Join.Type in processor/job: many of them choose shortcuts.
package join
