package peer

import (
	"fmt"
	"maps"
	"time"

	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// Due lists what other regions have reported and the shard lacks. Only their reports and the shard's state decide that. A region
// that reports nothing may hold anything, so its report is due.
func (s *Shard) Due() (list []stall.Observation) {
	st := s.o.Replica.State()
	for _, p := range s.pullers {
		if !st.Removed() && s.isMember(p.peer.Region) {
			list = p.due(list, st, time.Now())
		}
	}
	return list
}

// due appends what is due from the peer.
func (p *puller) due(list []stall.Observation, st *shard.State, now time.Time) []stall.Observation {
	p.lockUpToDate()
	told, tips, failed := maps.Clone(p.in.reported.told), p.in.reported.tips, maps.Clone(p.in.failed)
	silent, ended := !p.in.connected || now.Sub(p.in.heard) > p.timing.Silence, p.in.ended
	progress := maps.Clone(p.in.progress)
	p.mu.Unlock()
	region := string(p.peer.Region)
	for _, g := range st.Generations() {
		work := stall.Work{Generation: g.ID, Kind: stall.Peer, Subject: region}
		if silent && !g.Regional() {
			list = append(list, stall.Observation{Part: stall.Part{Work: work}, Due: stall.Endless, What: "waiting for the region to report its offsets", Cause: ended})
		}
		if told[g.ID] == nil {
			continue
		}
		cursor := g.Cursor()
		for src, there := range told[g.ID].Points.All() {
			here, _ := cursor.Point(src)
			if here.Offset >= there.Offset || st.Seals().Sealed(catalog.LogOf(src)) && !st.Seals().HasRecordsLeft(g.ID, src, here.Offset) {
				continue
			}
			_, chunks, _ := g.Staged(src.Region)
			key := flowKey{originKey: originKey{g.ID, src.Region}}
			steps := int64(chunks) + int64(p.shard.partialBytes(key)/pieceBytes)
			s := stall.Observation{Part: stall.Part{Work: work, Source: src}, Done: here.Offset, Due: there.Offset, Steps: steps, Queue: region}
			if err := failed[key.originKey]; err != nil {
				s.Cause = "its state was not taken: " + err.Error()
			} else if err := progress[key].failure; err != nil {
				s.Cause = "its backlog can't be fetched: " + err.Error()
			}
			if p.isStopped(g.ID, src) {
				s.Cause = "the two regions hold different histories of it"
			} else if silent && s.Cause == "" {
				s.Cause = ended
			}
			s.Fails = s.Cause != ""
			list = append(list, s)
		}
	}
	return dueTables(list, st.Tables(), tips, region)
}

// dueTables appends the histories of tables of which a region has reported more than the shard holds.
func dueTables(list []stall.Observation, t *tables.State, tips table.Tips, region string) []stall.Observation {
	chunks := int64(0)
	if t.Staged != nil {
		chunks = int64(t.Staged.Chunks)
	}
	for actor, there := range tips {
		if here := t.Tips[actor].Position; !t.Tips.Holds(actor, there, t.Floor) {
			list = append(list, stall.Observation{Part: stall.Part{Work: stall.Work{Kind: stall.Peer, Subject: region}, Number: uint64(actor)},
				Done: int64(here), Due: int64(there.Position), Steps: chunks, Queue: region,
				What: fmt.Sprintf("a history of the tables is at entry %d of %d", here, there.Position)})
		}
	}
	return list
}

// noteJoin keeps why the last state join of an origin failed; nil forgets it.
func (p *puller) noteJoin(key originKey, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	gone := func(key originKey, _ error) bool { return p.replica.State().Generation(key.generation) == nil }
	if delete(p.in.failed, key); err != nil {
		maps.DeleteFunc(p.in.failed, gone)
		p.in.failed[key] = err
	}
}
