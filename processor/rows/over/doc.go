// Package over makes the rows of a stage with OVER: each record gets the aggregates of its frames, which are its neighbours in an order.
// It is pure. Package rows defines the terms of the state, and rows/changes.go tells how a change gets here.
//
// The stage stores its records as a join does, and no results. A [Reader] (reader.go) visits windows and keys. At each, a walk takes the key's
// records in order, and slides the frames along them (package frame). To find what has changed, two walks go side by side, one through
// each state.
//
// Peers are records that the order ranks equally. A frame that is ByTime is SQL's RANGE: its bounds are distances in the order's value,
// which need not be a time, and not numbers of rows.
//
// There is a walk for each kind of order, and one for patterns. Its file opens with its input, state, invariant, an example, and the path of a change.
//
//	walk          order         begins in    compares states in    continues in
//	timeWalk      event time    time.go      timechanges.go        resume.go, frames.go, leads.go, busy.go
//	sortedWalk    any other     sorted.go    sortedchanges.go      queue.go, blocks.go
//	patternWalk   event time    pattern.go   patternchanges.go     patterncache.go, patternbreaks.go
//
// The last one has no frames: it gives a row for each match of a pattern. All read records through input.go, and those by event time
// through timequeue.go. A [FrameCache] (cache.go) keeps their work from one reader to the next.
package over
