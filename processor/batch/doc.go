// Package batch gathers what records add to the slots of one shard, and drains it as deltas in slot order. It knows no jobs.
//
// A Contribution is merged into the aggregates of its slot, and a Record is kept whole. A Queue adds contributions a little later, so that
// their memory is fetched meanwhile.
package batch
