package service

import (
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/job"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// sourcesOf returns how far all shards have come in each source of a generation, and what the coordinator knows of the work on it.
func (s *Server) sourcesOf(e catalog.Entry, states []*shard.State, stands map[keyspace.ShardID]*regionv1.StandResponse) (list []*watershedv1.JobSource) {
	stopped, expired := states[0].Catalog().Stopped(e.Generation), expiredOf(e.Generation, states, stands)
	there := leastElsewhere(stands)
	for _, at := range leastPoints(states, e.Generation) {
		src := &watershedv1.JobSource{Point: apivalue.Point(at.Source, at.Point), LogEnd: -1, Idle: at.Idle}
		if p := there[at.Source]; p != nil && p.GetOffset() < src.Point.GetOffset() {
			src.Point, src.Idle = p, false
		}
		work := s.o.Coordinator.Status(coordinator.Task{Generation: e.Generation, Source: at.Source})
		src.Worker, src.LogEnd, src.Waits, src.Stopped, src.Copied = work.Worker, work.LogEnd, work.Waits, work.Stopped, work.Copied
		src.StopCause = string(work.Cause)
		if work.Halt != nil {
			name := states[0].Catalog().LineageOf(e).NameOf(e.Generation)
			src.Halt, src.Stopped, src.StopCause = work.Halt, haltedAt(name, at.Source, work.Halt.GetOffset()), string(log.BadRecord)
		}
		src.Troubled = (!work.Reads || work.Fails) && work.Waits != ""
		src.Expired = expired[at.Source]
		src.Idle = src.Idle || job.PinsAPipe(e.Pinned) && work.Idle // the shards keep no idle flags of a pipe
		src.Read = src.Point.GetOffset()
		if src.Read >= work.Offset { // transaction markers may follow the last record read
			src.Read = max(src.Read, work.Read)
		}
		for _, x := range stopped {
			if x.Source == at.Source {
				src.Worker, src.Waits, src.Stopped = "", "", x.Reason
				src.StopCause = x.Cause
			}
		}
		src.Sealed = states[0].Catalog().Seal(catalog.LogOf(at.Source)) != nil
		if src.Sealed {
			src.Worker, src.Waits, src.Stopped, src.Idle = "", "", "", false
			src.StopCause, src.Halt = "", nil
		}
		list = append(list, src)
	}
	return list
}
