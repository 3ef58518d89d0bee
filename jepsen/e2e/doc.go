// Package e2e drives the built watershed binary from outside, as its users do, and compares what it prints with the oracle:
// the bounded run, deployments of one and two regions with faults while records flow, real brokers, bad days, upgrades from
// the previous release. All that start a process are long tests; see package long.
package e2e
