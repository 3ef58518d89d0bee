// Package workload loads a deployment from outside and looks at what it has taken: clients that call at a pace and know what became
// of each call, events at a rate, and waits. The demo, drills, recorded histories and benchmarks all run on it.
//
// Each of them brings what it sends and its own checker, since they check different promises: rows against a model (the demo), that
// no write is lost or doubled (failover/drill), and linearizability (jepsen/linear).
package workload
