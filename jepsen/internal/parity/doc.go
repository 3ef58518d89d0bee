// Package parity plays scenarios live in Watershed and in a real Flink, and compares the records of their sinks as a read_committed
// consumer gets them:
//
//   - An append-only sink has each record as often as in Flink, and by the same pause in the input. A record may come sooner.
//   - The rows of a stateless script are in Flink's order, for each key and source partition.
//   - An upsert sink has Flink's last record for each key, at every pause.
//
// All scenarios of a run share one deployment and the same pauses, so that a hundred take little longer than one. Flink's output is kept in
// files, and later runs need no Java.
package parity
