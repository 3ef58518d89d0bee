// Package region is one node of a region. It builds the node from its parts, starts it and stops it, and decides nothing itself.
// Package admission decides how the node comes into its region, and package replicaset which replicas it holds.
package region
