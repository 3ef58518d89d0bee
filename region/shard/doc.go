// Package shard is the state machine of a shard: commands in, logical writes and a result out. Its decisions are pure
// functions of (state, command): no clock, no goroutine, no randomness, no map order. Time enters only as a field of a
// command.
//
// A shard's aggregate state is a function of its points and its horizon. Beside it are the clock part (idle sources,
// unreachable regions, watermarks) and the outbox. These are replicated, so a new leader resumes where the last one
// stopped, but never merged or compared with another region's.
//
// Machine is the shell around the decisions: it owns the store, writes each command's changes in one batch with its index,
// and gives readers consistent snapshots.
package shard
