package config

// MinMemory is the smallest Config.Memory.
const MinMemory Size = 256 << 20

const (
	// programMemory is the least that a node takes beside its heap and its databases, mostly for its code.
	programMemory Size = 56 << 20
	// minHeap is the smallest heap that a node works with.
	minHeap Size = 64 << 20
	// minFetchMemory holds a few of a producer's batches.
	minFetchMemory Size = 4 << 20
	// smallMemory is the Memory up to which a node needs nearly all of it for its buffers.
	smallMemory Size = 1 << 30
	// maxTable bounds the default of Store.Table, and maxCache any Store.Cache.
	maxTable, maxCache Size = 16 << 20, 1 << 40
	// largestTable bounds the write buffers of a busy replica, and so what it replays after a crash.
	largestTable Size = 64 << 20
	// A database holds at most this many tables in memory: the one that is written, those that are flushed, and one for
	// reuse.
	storeTables, logTables = 3, 4
)

// share returns a part of Memory, in whole units of 64 KiB and between two bounds; the upper one without Memory.
func (c Config) share(parts int, least, most Size) Size {
	if c.Memory <= 0 {
		return most
	}
	return min(max((c.Memory/Size(max(parts, 1)))&^(64<<10-1), least), most)
}

// fitMemory fills in the sizes that were not given, so that they fit into Memory together.
func (c *Config) fitMemory() {
	or(&c.Worker.Memory, c.share(16, 16<<20, 256<<20))
	or(&c.Store.Table, c.defaultTable())
	or(&c.Store.Cache, c.defaultCache())
	queue := c.share(16, 16<<20, 64<<20)
	or(&c.Limits.UnderWay, queue)
	or(&c.Limits.Backlog, queue)
	or(&c.Limits.PeerQueue, queue)
}

// defaultTable leaves room for a replica of every shard, since a node may come to hold them all.
func (c Config) defaultTable() Size { return c.share(32*c.Shards, 64<<10, maxTable) }

// ActiveTables returns how much the active write buffers of all replicas may take, and how far one may grow while few are busy.
// Only the default of Store.Table grows. With few shards they also get what the databases' own buffers leave of a sixteenth.
func (c Config) ActiveTables() (total, most Size) {
	total = Size(c.Shards) * c.Store.Table
	if c.Store.Table != c.defaultTable() || c.Witness() {
		return total, c.Store.Table
	}
	return max(total, c.Memory/16-total), largestTable
}

// defaultCache returns a sixteenth of smallMemory, and a quarter of the rest of Memory. Where sizes that were given leave little of the
// heap, it grows less.
func (c Config) defaultCache() Size {
	c.Store.Cache = c.share(16, 1<<20, 128<<20)
	wanted := smallMemory/16 + (c.Memory-smallMemory)/4
	spare := c.Heap() - 2*c.Worker.Memory - storeTables*Size(c.Shards)*c.Store.Table
	return c.Store.Cache + max(min(min(wanted, maxCache)-c.Store.Cache, spare/2), 0)&^(64<<10-1)
}

// FetchMemory returns the bound on the records that were fetched for all jobs. The worker's own memory is for what it makes of them.
// Where sizes that were given leave less of Memory, it shrinks to that.
func (c Config) FetchMemory() Size {
	size := min(c.Worker.Memory, c.share(16, 16<<20, 256<<20))
	if c.Memory > 0 {
		size = min(size, max(c.Heap()-c.Worker.Memory, minFetchMemory))
	}
	return size
}

// LogMemory returns the size of the cache of the Raft log's database, and of each of its tables in memory.
func (c Config) LogMemory() Size { return c.share(64, 1<<20, 16<<20) }

// ReadMemory returns how much all reads of rows may hold together.
func (c Config) ReadMemory() Size { return c.share(8, 16<<20, 2<<30) }

// FeedMemory returns how much the rows may take that are on their way between stages.
func (c Config) FeedMemory() Size { return c.share(16, 16<<20, 512<<20) }

// BatchMemory returns the part for buffers, such as the rows that stages and sinks can't send yet, or would rather send together.
func (c Config) BatchMemory() Size { return c.share(16, 16<<20, 1<<30) }

// ViewMemory returns how much the earlier states may hold together, with which stages and sinks compare a shard's present one.
func (c Config) ViewMemory() Size { return c.share(8, 0, (storeTables+1)*Size(c.Shards)*c.Store.Table) }

// BlockCache returns the size of the cache that the shards' databases share. They take their tables in memory out of it, and each keeps two
// once it has been written to. So it has room for these, or nothing would be left for Store.Cache.
func (c Config) BlockCache() Size {
	return c.Store.Cache + (storeTables-1)*Size(c.Shards)*c.Store.Table
}

// Databases returns the most that the caches and tables of a node's databases take.
func (c Config) Databases() Size {
	return c.Store.Cache + storeTables*Size(c.Shards)*c.Store.Table + (1+logTables)*c.LogMemory()
}

// Heap returns what Memory leaves for everything but the databases.
func (c Config) Heap() Size { return c.Memory - programMemory - c.Databases() }

func (k *checker) memory(c Config) {
	switch {
	case c.Memory == 0:
	case c.Memory < MinMemory:
		k.refuse(true, "memory", MinMemory.String()+" or more", "is %s", c.Memory)
	default:
		k.refuse(c.Heap() < max(minHeap, c.Worker.Memory), "memory", "more, or less for worker.memory, store.cache and store.table",
			"is %s, of which the databases of %d shards take %s and the worker %s", c.Memory, c.Shards, c.Databases(), c.Worker.Memory)
	}
}
