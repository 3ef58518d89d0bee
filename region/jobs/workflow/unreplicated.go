package workflow

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/offsets"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// This file finds out what would be lost with a region that is removed.

// uniqueData lists what no other region has, a line for each thing.
type uniqueData struct {
	kept   []string // until somebody settles it
	coming []string // until the others have taken it, or its own workers have
}

func (o uniqueData) all() []string { return slices.Concat(o.kept, o.coming) }

// unreplicated names what would be lost if a region were removed: what the others were not found to hold at any time since.
func (w *Runner) unreplicated(ctx context.Context, r config.Region, since time.Time) (out uniqueData) {
	asked := time.Now()
	regions := w.Calls.AllRegions(ctx)
	out.kept = ownedBy(regions, r.Name)
	if r.Witness {
		return out
	}
	out.kept = append(out.kept, w.onlyIn(crdt.RegionID(r.Name))...)
	for _, x := range regions {
		if x.GetName() != r.Name && !x.GetWitness() {
			out.coming = append(out.coming, describeMissing(x, r.Name, asked.Sub(since))...)
		}
	}
	ledger, err := w.conflicts(ctx, &watershedv1.ConflictsRequest{Region: r.Name})
	switch {
	case err != nil || len(ledger.GetMissing()) > 0:
		out.kept = append(out.kept, "its ledger of lost writes can't be asked", describeUnreported(regions, r.Name))
	case len(ledger.GetConflicts()) > 0:
		out.kept = append(out.kept, fmt.Sprintf("%d writes in its ledger that nobody has settled: watershed conflicts list", len(ledger.GetConflicts())))
	}
	out.coming = append(out.coming, w.unread(ctx, r.Name)...)
	return out
}

// chainedRows names the jobs that take some rows of other jobs only from a region's topics.
func (w *Runner) chainedRows(r config.Region) []string {
	if r.Witness {
		return nil
	}
	return coordinator.RowsLostWith(w.Router.State(0), w.RegionIDs(), w.Witnesses(), r.Name)
}

// describeUnreported describes what an unreachable region may hold: everything it took since the others were last up to date.
func describeUnreported(regions []*watershedv1.Region, of string) string {
	level := map[uint32]int64{} // of each shard, how long ago any other region held all
	shards := map[uint32]bool{}
	for _, x := range regions {
		for _, sh := range x.GetShards() {
			shards[sh.GetShard()] = true
			for _, l := range sh.GetLag() {
				if was, known := level[sh.GetShard()]; l.GetRegion() == of && l.GetLevelMs() >= 0 && (!known || l.GetLevelMs() < was) {
					level[sh.GetShard()] = l.GetLevelMs()
				}
			}
		}
	}
	const what = "records, and writes to counters, registers and sets, that it took"
	if len(level) < len(shards) || len(shards) == 0 {
		return what + " while nobody else did"
	}
	var longest int64
	for _, ms := range level {
		longest = max(longest, ms)
	}
	return fmt.Sprintf("%s in the last %s, since the others were last found to hold all", what,
		(time.Duration(longest)*time.Millisecond).Truncate(time.Second)+time.Second)
}

// ownedBy says which shards a region owns, as any region sees it.
func ownedBy(regions []*watershedv1.Region, name string) []string {
	var shards []uint32
	for _, x := range regions {
		for _, sh := range x.GetShards() {
			if sh.GetOwner() == name && !slices.Contains(shards, sh.GetShard()) {
				shards = append(shards, sh.GetShard())
			}
		}
	}
	if len(shards) == 0 {
		return nil
	}
	slices.Sort(shards)
	return []string{fmt.Sprintf("it owns shards %s: watershed owner flip | force", list(shards))}
}

func list(shards []uint32) string {
	return strings.Trim(strings.ReplaceAll(fmt.Sprint(shards), " ", ", "), "[]")
}

// describeMissing says what a region was not found to hold of another one within a time.
func describeMissing(x *watershedv1.Region, of string, within time.Duration) []string {
	if len(x.GetShards()) == 0 {
		return []string{fmt.Sprintf("%s can't be asked whether it holds all: %s", x.GetName(), x.GetNote())}
	}
	var short, unsure []uint32
	var records, entries uint64
	for _, sh := range x.GetShards() {
		i := slices.IndexFunc(sh.GetLag(), func(l *watershedv1.PeerLag) bool { return l.GetRegion() == of })
		switch {
		case i < 0:
			unsure = append(unsure, sh.GetShard())
		case sh.GetLag()[i].GetRecordsBehind() > 0 || sh.GetLag()[i].GetTablesBehind() > 0:
			short = append(short, sh.GetShard())
			records += uint64(max(0, sh.GetLag()[i].GetRecordsBehind()))
			entries += sh.GetLag()[i].GetTablesBehind()
		case sh.GetLag()[i].GetLevelMs() < 0 || sh.GetLag()[i].GetLevelMs() > within.Milliseconds():
			unsure = append(unsure, sh.GetShard())
		}
	}
	var out []string
	if len(short) > 0 {
		out = append(out, fmt.Sprintf("%s lacks %d records and %d writes to tables, on shards %s", x.GetName(), records, entries, list(short)))
	}
	if len(unsure) > 0 {
		out = append(out, fmt.Sprintf("%s was not found to hold all of shards %s just now", x.GetName(), list(unsure)))
	}
	return out
}

// unread says how many records of a region's own logs no worker has taken yet.
func (w *Runner) unread(ctx context.Context, region string) []string {
	jobs, err := lists.Paged((*watershedv1.Job).GetName, func(after string) ([]*watershedv1.Job, bool, error) {
		var out *watershedv1.ListJobsResponse
		err := w.Calls.AtRegion(ctx, region, func(ctx context.Context, there grpc.ClientConnInterface) (err error) {
			out, err = watershedv1.NewJobServiceClient(there).List(ctx, &watershedv1.ListJobsRequest{WithPipes: true, Generations: true, After: &after})
			return err
		})
		return out.GetJobs(), out.GetMore(), err
	})
	if err != nil {
		return []string{"its logs can't be asked for what was not read yet"}
	}
	stage, _ := w.catalog().Region(crdt.RegionID(region))
	st := w.Router.State(0)
	return unreadOf(jobs, region, stage == catalog.Leaving, func(topic string) bool { return coordinator.WrittenEverywhere(st, topic) })
}

// unreadOf describes what jobs have not read of a region's logs. A leaving region has stopped reading. It reports where its
// logs end.
//
// A leaving region still writes the topics that every region has whole, so those would never end. chainedRows names the jobs that need them.
func unreadOf(jobs []*watershedv1.Job, region string, leaves bool, everywhere func(topic string) bool) (out []string) {
	for _, j := range jobs {
		if j.GetState() == "retired" || j.GetRegional().GetElsewhere() {
			continue // it is to read no more there
		}
		records, unknown := int64(0), 0
		for _, src := range j.GetSources() {
			p := src.GetPoint()
			switch {
			case p.GetRegion() != region || src.GetIdle() && !leaves || src.GetSealed() || leaves && everywhere(p.GetTopic()):
			case p.GetTopic() == plan.ClockTopic: // it never ends, and the other regions have their own
			case src.GetLogEnd() >= 0:
				records += offsets.Between(max(src.GetRead(), p.GetOffset()), src.GetLogEnd())
			case !leaves:
				unknown++
			}
		}
		switch {
		case records > 0 && leaves:
			out = append(out, fmt.Sprintf("up to %d records came to its logs for job %s that nobody reads any more: their producers still write "+
				"there", records, j.GetName()))
		case records > 0:
			out = append(out, fmt.Sprintf("up to %d records in its logs that job %s has not read", records, j.GetName()))
		}
		if unknown > 0 {
			out = append(out, fmt.Sprintf("records, perhaps, in %d of its logs that job %s does not read at present", unknown, j.GetName()))
		}
	}
	return out
}
