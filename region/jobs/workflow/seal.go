package workflow

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// sealAtOnce is how many partitions of a topic are sealed at a time.
const sealAtOnce = 4

// maxSealBytes bounds all seals together, since one command tells them to a shard. It leaves room for those that are under way.
const maxSealBytes = 14 << 20

// roomForSeal fails if the shards could not be told of another seal.
func roomForSeal(all []catalog.Seal) error {
	size := 0
	for _, s := range all {
		size += len(s.AppendTo(nil))
	}
	if size >= maxSealBytes || len(all) >= catalog.MaxSources-sealAtOnce {
		return status.Errorf(codes.ResourceExhausted, "no more partitions can be sealed (marked as ended): the deployment has %d seals in %d bytes, and the limit is %d seals or %d MiB. Instead, "+
			"delete the jobs that read the partition, and apply them again", len(all), size, catalog.MaxSources-sealAtOnce, maxSealBytes>>20)
	}
	return nil
}

// errRuns refuses a source that is healthy.
var errRuns = status.Error(codes.FailedPrecondition, "can't seal the partition (mark it as ended): the partition is still being read. Seal only a stopped partition, whose records were lost or replaced")

// logsOf parses REGION/TOPIC/PARTITION or REGION/TOPIC/PARTITION@INCARNATION; without an incarnation the current one is meant. REGION/TOPIC
// stands for all partitions that jobs read.
func (w *Runner) logsOf(text string) (logs []crdt.Source, err error) {
	name, incarnation, given := strings.Cut(text, "@")
	parts := strings.Split(name, "/")
	if len(parts) < 2 || len(parts) > 3 || crdt.RegionID(parts[0]).Validate() != nil || parts[1] == "" || given && len(parts) == 2 {
		return nil, status.Errorf(codes.InvalidArgument, "%.300q is not a partition; expected REGION/TOPIC/PARTITION", text)
	}
	log, reg := crdt.Source{Region: crdt.RegionID(parts[0]), Topic: parts[1]}, w.catalog()
	if len(parts) == 2 {
		if logs = w.partitionsOf(log); len(logs) == 0 {
			return nil, status.Errorf(codes.NotFound, "no job reads topic %.200s in region %s", log.Topic, log.Region)
		}
		return logs, nil
	}
	partition, err := strconv.ParseInt(parts[2], 10, 32)
	if err != nil || partition < 0 {
		return nil, status.Errorf(codes.InvalidArgument, "%.300q has no valid partition number", text)
	}
	log.Partition = int32(partition)
	log.Incarnation = reg.Current(log)
	if given {
		n, err := strconv.ParseUint(incarnation, 10, 32)
		if err != nil || uint32(n) > log.Incarnation {
			return nil, status.Errorf(codes.FailedPrecondition, "invalid number after @ for partition %[2]s: the current incarnation is %[1]d. Give @%[1]d, or omit the suffix. The incarnation number distinguishes a recreated topic from earlier topics of the same name", log.Incarnation, name)
		}
		log.Incarnation = uint32(n)
	}
	return []crdt.Source{log}, nil
}

// partitionsOf lists the partitions of a topic that jobs read, each in its current incarnation. An empty topic stands for all topics of the
// region.
func (w *Runner) partitionsOf(topic crdt.Source) (logs []crdt.Source) {
	state := w.Router.State(0)
	for _, g := range state.Generations() {
		for _, st := range g.SourceStates(topic.Region) {
			log := catalog.LogOf(st.Source)
			log.Incarnation = state.Catalog().Current(log)
			if (topic.Topic == "" || log.Topic == topic.Topic) && !slices.Contains(logs, log) {
				logs = append(logs, log)
			}
		}
	}
	slices.SortFunc(logs, crdt.CompareSources)
	return logs
}

// SealSource implements the service. A call that failed half way can be repeated: for a log that is already sealed, it
// returns the seal.
func (w *Runner) SealSource(ctx context.Context, in *watershedv1.SealSourceRequest) (*watershedv1.SealSourceResponse, error) {
	logs, err := w.logsOf(in.GetSource())
	if err != nil {
		return nil, err
	}
	if _, ok := w.Member(string(logs[0].Region)); !ok {
		return nil, status.Errorf(codes.NotFound, "there is no region %s", logs[0].Region)
	}
	topic := strings.Count(in.GetSource(), "/") == 1
	if topic && in.From != nil {
		return nil, status.Error(codes.InvalidArgument, "--from can't be used for a whole topic, since each partition has its own offsets: seal the partitions one by one")
	}
	sealed := Each(logs, sealAtOnce, func(log crdt.Source) (*catalog.Seal, error) { return w.seal(ctx, log, in) })
	out := &watershedv1.SealSourceResponse{}
	for i, a := range sealed {
		switch {
		case a.Err == nil:
			out.Sources = append(out.Sources, w.describeSeal(a.Value))
		case !topic:
			return nil, a.Err
		case a.Err != errRuns:
			out.Sources = append(out.Sources, &watershedv1.SealedSource{Source: nameOf(logs[i]), Problem: status.Convert(a.Err).Message()})
		}
	}
	if len(out.Sources) == 0 {
		return nil, errRuns
	}
	_, out.Missing = w.AwaitEntry(ctx, func(r *catalog.Catalog) uint64 {
		for _, a := range sealed {
			if a.Err == nil && (r.Seal(a.Value.Log) == nil || r.Seal(a.Value.Log).First != a.Value.First) {
				return 0
			}
		}
		return r.Position()
	})
	return out, nil
}

func nameOf(log crdt.Source) string {
	return fmt.Sprintf("%s/%s/%d", log.Region, log.Topic, log.Partition)
}

func (w *Runner) describeSeal(seal *catalog.Seal) *watershedv1.SealedSource {
	out := &watershedv1.SealedSource{Source: nameOf(seal.Log), Incarnation: seal.Log.Incarnation + 1, End: seal.Top(), First: w.nextIncarnationStart(seal),
		Whole: seal.Whole}
	for _, region := range seal.Silent {
		out.Silent = append(out.Silent, string(region))
	}
	for _, end := range seal.Ends {
		if g := w.Router.State(0).Generation(end.Generation); g != nil && !g.Plan.Needs().Shards {
			out.Pipes = append(out.Pipes, &watershedv1.SealedPipe{Pipe: g.Plan.Name, Offset: end.Point.Offset})
		}
	}
	return out
}

// nextIncarnationStart returns where the incarnation after a seal begins, or catalog.Undecided if that is not known yet.
func (w *Runner) nextIncarnationStart(seal *catalog.Seal) int64 {
	if seal.First != catalog.Undecided {
		return seal.First
	}
	next := seal.Log
	next.Incarnation++
	for _, g := range w.Router.State(0).Generations() {
		for _, st := range g.SourceStates(next.Region) {
			if catalog.LogOf(st.Source) == next && st.First != nil {
				return st.First.Offset
			}
		}
	}
	return catalog.Undecided
}

// seal makes the regions agree on where an incarnation of a log ends and the next one begins. Where they have agreed before, and the next
// incarnation runs, it returns that seal.
func (w *Runner) seal(ctx context.Context, log crdt.Source, in *watershedv1.SealSourceRequest) (*catalog.Seal, error) {
	reg := w.catalog()
	if seal := reg.Seal(log); seal != nil {
		return w.sealed(ctx, seal, in.From)
	}
	now, err := w.askLogState(ctx, log)
	runs := err == nil && now.GetStopped() == ""
	left := runs && w.promised(log) // by a seal that was begun while the log's region did not answer
	runs = runs && !left
	if log.Incarnation > 0 {
		last := log
		last.Incarnation--
		if seal := reg.Seal(last); runs || err != nil && w.nextIncarnationStart(seal) == catalog.Undecided {
			return w.sealed(ctx, seal, in.From)
		}
	}
	switch {
	case err != nil && !(in.GetLost() && router.Temporary(err)):
		return nil, err
	case runs:
		return nil, errRuns
	case left && !in.GetLost():
		return nil, status.Errorf(codes.FailedPrecondition, "an earlier attempt to seal the partition (mark it as ended) is unfinished: region %s reads the partition again, but region %s rejects those records. To finish the "+
			"seal, first run this command with --lost, which stops %[1]s from reading. Then run it with --from OFFSET to say where to resume", log.Region, w.Region)
	case err != nil && in.From != nil:
		return nil, status.Errorf(codes.InvalidArgument, "--from can't be used while region %s is unreachable: omit --from. That region chooses the offset at which to resume when it responds again", log.Region)
	}
	if err := roomForSeal(reg.Seals()); err != nil { // before any shard promises what only a seal ends
		return nil, err
	}
	seal, err := w.agreeOnSeal(ctx, w.Holders(), log, in.GetLeaveCopies())
	if err != nil {
		return nil, err
	}
	if now != nil {
		seal.First, err = begins(seal, now, in.From)
		if err != nil {
			return nil, err
		}
		seal.TopicID = now.GetTopicId()
	}
	return w.enterSeal(ctx, seal)
}

// promised reports whether this region has promised to take no more of a log. Where the catalog has no seal of the log,
// somebody began one and did not finish it. Only a seal ends the promise, even if the log runs again.
func (w *Runner) promised(log crdt.Source) bool {
	return slices.ContainsFunc(keyspace.Shards(w.Shards), func(id keyspace.ShardID) bool {
		st := w.Router.State(id)
		return st != nil && st.Seals().Frozen(log)
	})
}

// askLogState asks the region of a log how the log stands. UNAVAILABLE says that the region does not answer.
func (w *Runner) askLogState(ctx context.Context, log crdt.Source) (*peerv1.HoldLogResponse, error) {
	asking, cancel := shareOfTimeout(ctx, 4)
	defer cancel()
	now, err := w.holdAt(asking, string(log.Region), log, &peerv1.HoldLogRequest{Look: true})
	if err != nil && router.Temporary(err) {
		return nil, status.Errorf(codes.Unavailable, "can't seal partition %[3]s (mark it as ended): region %[1]s must report the state of its partition, but does not respond: %[2]s. Try again. If the region will be down "+
			"for long, --lost seals the partition without it", log.Region, status.Convert(err).Message(), log)
	}
	return now, err
}

// shareOfTimeout returns a context that has the n-th part of the time that is left.
func shareOfTimeout(ctx context.Context, n int) (context.Context, context.CancelFunc) {
	left := enteredWithin
	if deadline, ok := ctx.Deadline(); ok {
		left = time.Until(deadline)
	}
	return context.WithTimeout(ctx, left/time.Duration(n))
}

// begins returns the offset at which the next incarnation of a log begins: from, if the operator gives it. now is what the log's region says.
func begins(seal *catalog.Seal, now *peerv1.HoldLogResponse, from *int64) (int64, error) {
	if from != nil {
		if *from < now.GetStart() {
			return 0, status.Errorf(codes.InvalidArgument, "--from is before the partition's earliest offset, %d", now.GetStart())
		}
		return *from, nil
	}
	first, ok := seal.Begins(now.GetStart(), now.GetReplaced())
	if !ok {
		return 0, status.Errorf(codes.FailedPrecondition, "can't tell where to resume the partition: it was read up to offset %d, but its records below that offset may have been replaced since: give --from "+
			"with the offset of the first record that has not been read", seal.Top())
	}
	return first, nil
}

// agreeOnSeal makes regions promise to take no more of a log, and returns a seal at the greatest points that any of them holds. It fails unless a
// majority answers, or a witness backs the others. A region that does not answer drops what it has taken beyond these points, once it hears of the seal.
func (w *Runner) agreeOnSeal(ctx context.Context, regions []config.Region, log crdt.Source, leaveCopies bool) (*catalog.Seal, error) {
	answering := w.answering(ctx, regions)
	witnessed := 2*len(answering) <= len(regions)
	if witnessed { // nobody is to promise what only a seal ends
		if err := w.checkWitnessed(ctx, log, regions, answering); err != nil {
			return nil, err
		}
	}
	if err := w.checkOwnWord(log, regions, answering); err != nil {
		return nil, err
	}
	if !leaveCopies {
		if err := w.finishCopies(ctx, answering, log); err != nil {
			return nil, err
		}
	}
	asking, cancel := shareOfTimeout(ctx, 2)
	defer cancel()
	answers := Each(answering, All, func(r config.Region) ([]catalog.ShardPoint, error) {
		answer, err := w.holdAt(asking, r.Name, log, &peerv1.HoldLogRequest{})
		if err != nil {
			return nil, err
		}
		return decodeStands(answer.GetEnds())
	})
	var ballot catalog.Ballot
	var failed error
	answered := map[string]bool{}
	for i, a := range answers {
		if a.Err != nil {
			failed = fmt.Errorf("region %s: %w", answering[i].Name, a.Err)
			continue
		}
		ballot.Add(a.Value)
		answered[answering[i].Name] = true
	}
	seal := &catalog.Seal{Log: log, First: catalog.Undecided}
	for _, r := range regions {
		if !answered[r.Name] {
			seal.Silent = append(seal.Silent, crdt.RegionID(r.Name))
		}
	}
	if !ballot.HasMajority(len(regions)) && (!witnessed || len(answered) < len(answering)) {
		return nil, status.Errorf(codes.FailedPrecondition, "can't seal partition %s (mark it as ended): %d of %d regions agree, but a majority is required: %s do not respond (%v). Try again when they respond", log, len(answered),
			len(regions), joined(seal.Silent), failed)
	}
	if err := w.checkOwnWord(log, regions, lists.Filter(regions, func(r config.Region) bool { return answered[r.Name] })); err != nil {
		return nil, err
	}
	slices.Sort(seal.Silent)
	seal.Ends, seal.Whole = ballot.Ends(func(id crdt.GenerationID) keyspace.ShardRange { return w.catalog().ShardsOf(id, w.Shards) })
	return seal, nil
}

// checkWitnessed fails unless a log may be sealed by fewer than a majority of the regions that hold data. A witness holds no points and
// promises nothing, so it can stand in only for the log's own region. Any other seal of that log then needs a region that takes part in
// this one. The catalog's owner must take part too, since only it can enter the seal.
func (w *Runner) checkWitnessed(ctx context.Context, log crdt.Source, regions, answering []config.Region) error {
	has := func(name crdt.RegionID) bool {
		return slices.ContainsFunc(answering, func(r config.Region) bool { return r.Name == string(name) })
	}
	all := w.Present()
	witnesses := lists.Filter(all, func(r config.Region) bool { return r.Witness })
	if len(witnesses) == 0 || has(log.Region) || len(answering) < len(regions)-1 {
		return status.Errorf(codes.FailedPrecondition, "can't seal partition %s (mark it as ended): %d of %d regions respond, but a majority must agree. Try again when more of them respond", log, len(answering), len(regions))
	}
	if n := len(answering) + len(w.answering(ctx, witnesses)); 2*n <= len(all) {
		return status.Errorf(codes.FailedPrecondition, "can't seal partition %s (mark it as ended): %d of %d regions and witnesses respond, but a majority must agree. Try again when more of them respond", log, n, len(all))
	}
	if owner, _ := w.Router.State(0).Owner(); !has(owner) {
		return status.Errorf(codes.FailedPrecondition, "can't treat region %s as lost: it still owns the catalog of jobs and tables. The region may still be running, and only be unreachable from here. "+
			"Try again when `watershed owner show` reports that another region has taken over", log.Region)
	}
	return nil
}

func joined(regions []crdt.RegionID) string { return strings.Trim(fmt.Sprint(regions), "[]") }

// answering returns those of the given regions that answer.
func (w *Runner) answering(ctx context.Context, regions []config.Region) []config.Region {
	answers := Each(regions, All, func(r config.Region) (*peerv1.SummaryResponse, error) {
		if r.Name == w.Region {
			return nil, nil
		}
		return w.Summary(ctx, r.Name)
	})
	var out []config.Region
	for i, a := range answers {
		if a.Err == nil {
			out = append(out, regions[i])
		}
	}
	return out
}

// enterSeal enters a seal into the catalog, and returns the one that the catalog has: another call may have been faster.
func (w *Runner) enterSeal(ctx context.Context, seal *catalog.Seal) (*catalog.Seal, error) {
	result, err := w.Submit(ctx, &catalog.SealLog{Seal: *seal})
	if err != nil || result.Code == shard.Applied {
		return seal, err
	}
	looking, cancel := shareOfTimeout(ctx, 2)
	defer cancel()
	var stands *catalog.Seal
	if !w.awaitCatalog(looking, func(r *catalog.Catalog) bool {
		stands = r.Seal(seal.Log)
		return stands != nil
	}) {
		return nil, status.Errorf(codes.FailedPrecondition, "can't seal the partition (mark it as ended): the catalog did not accept the seal (%v: %s)", result.Code, result.Reason)
	}
	return stands, nil
}

// sealed returns a seal of the catalog. If the regions agreed on it without the log's region, it is completed as soon as that one answers.
func (w *Runner) sealed(ctx context.Context, seal *catalog.Seal, from *int64) (*catalog.Seal, error) {
	first := w.nextIncarnationStart(seal)
	if first == catalog.Undecided {
		now, err := w.askLogState(ctx, seal.Log)
		if err != nil && router.Temporary(err) && from == nil {
			return seal, nil
		}
		if err != nil {
			return nil, err
		}
		next := *seal
		next.First, err = begins(seal, now, from)
		if err != nil {
			return nil, err
		}
		next.TopicID = now.GetTopicId()
		if seal, err = w.enterSeal(ctx, &next); err != nil {
			return nil, err
		}
		first = seal.First
	}
	if from != nil && *from != first {
		return nil, status.Errorf(codes.FailedPrecondition, "the partition is already sealed (its old records are marked as ended), and resumes at offset %d: --from can't change that offset", first)
	}
	return seal, nil
}
