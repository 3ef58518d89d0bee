// Package workload puts load on a deployment from outside and inspects the result. It has paced clients that track each
// call's outcome, events at a given rate, and waits. The demo, drills, recorded histories and benchmarks all use it.
//
// Each of them brings its own data and its own checker, since they check different promises: rows against a model (the
// demo), that no write is lost or doubled (failover/drill), and linearizability (jepsen/linear).
package workload
