package autoscale

const (
	// LargeBacklog is the number of records in its topics from which a new job starts on Few shards instead of one. It could have read
	// them before it has widened.
	LargeBacklog = 1_000_000
	// smallDeployment is the number of shards up to which Few are all. A narrow job uses shard 0 too, so it would save little.
	smallDeployment = 4
)

// Few returns the parallelism of a job that is too large for one shard, in a deployment with that many.
func Few(shards int) int {
	if shards <= smallDeployment {
		return shards
	}
	if shards%2 != 0 && shards%3 == 0 { // from there it can reach all of them
		return 3
	}
	return 2
}

// Next returns the parallelism after one widening, or count if the job can't widen. Only a multiple gets a copy of the state, so the
// last step may be more than a doubling.
func Next(count, shards int) int {
	switch {
	case count == 1:
		return Few(shards)
	case 4*count <= shards:
		return 2 * count
	}
	return shards / count * count
}
