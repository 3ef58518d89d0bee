// Package workload puts load on a deployment from outside and inspects the result. It has paced clients that track each
// call's outcome, events at a given rate, and waits. The demo, drills, recorded histories and benchmarks all use it.
//
// It judges nothing. Each kind of promise has one checker, which they share: jepsen/oracle computes the rows that follow from
// the records, jepsen/versions finds a sink's current rows, failover/drill counts lost and doubled writes, and jepsen/internal/linear
// checks linearizability.
package workload
