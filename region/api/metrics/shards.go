package metrics

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/tables"
)

var (
	shardApplied  = gauge("watershed_shard_applied_index", "Index of the last command that this replica has applied.", "shard")
	shardLeader   = gauge("watershed_shard_leader", "1 where this node leads the shard.", "shard")
	shardTerm     = gauge("watershed_shard_term", "Raft term.", "shard")
	shardMissing  = gauge("watershed_shard_leaderless", "1 where this node knows of no leader.", "shard")
	shardCommands = counter("watershed_shard_commands_total", "Commands proposed on this node, by kind and outcome.", "shard", "kind", "outcome")
	shardShelved  = gauge("watershed_shard_shelved_generations",
		"Generations that don't run and keep their state: deleted ones until every region has the deletion, and those of a conflict.", "shard")
	shardDisk      = gauge("watershed_shard_disk_bytes", "Bytes that the shard's store takes on this node's disk.", "shard")
	shardFiles     = gauge("watershed_shard_files", "Table files of the shard's store on this node's disk.", "shard")
	replicaDamaged = gauge("watershed_replica_damaged", "1 where this node's replica is damaged and out: it is to be rebuilt.", "shard")
	replicaDamages = counter("watershed_replica_damages_total", "Times that this node's replica was found damaged.", "shard")
	tableOpen      = gauge("watershed_table_sessions_open", "Sessions of writers that the shard takes operations of.", "shard")
	tableKept      = gauge("watershed_table_sessions_kept", "Sessions of writers that the shard knows, with those that have ended.", "shard")
	tableBeyond    = gauge("watershed_table_operations_beyond", "Operations held beyond one of their session that is missing.", "shard")
	tableFloor     = gauge("watershed_table_floor_timestamp_seconds",
		"Birth of sessions below which all are complete in every region; 0 at first.", "shard")
	tableTaken = counter("watershed_table_operations_total",
		"Operations on tables that this region's clients have made, since the replica was opened.", "shard")
	tableFollowed = counter("watershed_table_operations_followed_total", "The same that came from other regions.", "shard")
	tableCopy     = gauge("watershed_table_copy", "1 while another region's copy of tables is taken, 2 while it is merged.", "shard")
)

// Shards collects the state of this node's replicas.
func Shards(r *router.Router) prometheus.Collector {
	return collector(func(out chan<- prometheus.Metric) {
		for _, here := range r.Local().All() {
			id, status, state := number(here), here.Status(), here.State()
			replicaDamaged.tell(out, truth(here.Damage() != nil), id)
			replicaDamages.tell(out, float64(here.Damages()), id)
			shardApplied.tell(out, float64(state.Index), id)
			shardLeader.tell(out, truth(here.IsLeader()), id)
			shardTerm.tell(out, float64(status.Term), id)
			shardMissing.tell(out, truth(status.Leader.ID == ""), id)
			here.CodeCounts(func(k shard.Kind, o shard.Code, n uint64) {
				shardCommands.tell(out, float64(n), id, k.String(), o.String())
			})
			if bytes, files, ok := here.DiskUse(); ok {
				shardFiles.tell(out, float64(files), id)
				shardDisk.tell(out, float64(bytes), id)
			}
			shardShelved.tell(out, float64(len(state.Shelved())), id)
			tellTables(out, id, state.Tables())
		}
	})
}

func number(r *replica.Replica) string { return strconv.Itoa(int(r.Shard())) }

func tellTables(out chan<- prometheus.Metric, id string, t *tables.State) {
	tableOpen.tell(out, float64(t.Open), id)
	tableKept.tell(out, float64(t.Kept), id)
	tableBeyond.tell(out, float64(t.Beyond), id)
	tableFloor.tell(out, seconds(max(t.Floor, 0)), id)
	tableTaken.tell(out, float64(t.Taken), id)
	tableFollowed.tell(out, float64(t.Followed), id)
	copies := 0.0
	if t.Staged != nil {
		copies = 1 + truth(t.Staged.Adopted)
	}
	tableCopy.tell(out, copies, id)
}

var (
	shardJobWatermark = gauge("watershed_shard_job_watermark_timestamp_seconds",
		"Event time up to which the job's windows are complete on the shard; 0 before any is.", "shard", "job_name")
	shardJobHorizon = gauge("watershed_shard_job_horizon_timestamp_seconds",
		"Window end up to which retention has removed the job's windows; 0 before it has removed any.", "shard", "job_name")
	shardJobWaiting = gauge("watershed_shard_job_waiting_rows", "Rows of the job that changed after they were planned or sent.", "shard", "job_name")
)

// ShardJobs collects the progress of this node's replicas in each job.
func ShardJobs(r *router.Router) prometheus.Collector {
	return collector(func(out chan<- prometheus.Metric) {
		for _, here := range r.Local().All() {
			times := timesByJob{}
			times.add(here.State())
			times.tell(out, shardJobWatermark, shardJobHorizon, shardJobWaiting, number(here))
		}
	})
}
