package upkeep

import "github.com/watershed-db/watershed/crdt"

// Comparison is the result of comparing the replicas' hash chains at one index.
type Comparison uint8

// The comparisons.
const (
	Undecided Comparison = iota // no majority is known to agree: nobody can say who is wrong
	Right                       // a majority agrees with the leader: replicas that differ stop
	Wrong                       // a majority agrees on something else: the leader stops
)

// CompareChains compares the leader's chain with those that other replicas told. replicas is the number of all replicas, with a vote or
// without; one that told no chain agrees with nobody.
func CompareChains(own crdt.Hash, told []crdt.Hash, replicas int) Comparison {
	count := map[crdt.Hash]int{own: 1}
	for _, chain := range told {
		count[chain]++
	}
	for chain, n := range count {
		switch {
		case 2*n <= replicas:
		case chain == own:
			return Right
		default:
			return Wrong
		}
	}
	return Undecided
}
