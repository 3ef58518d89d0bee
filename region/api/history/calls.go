package history

import (
	"cmp"
	"fmt"
	"strings"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/summary"
)

// maxName bounds the bytes of a name that an event quotes.
const maxName = 100

// Call is a call of an editor or operator that has ended.
type Call struct {
	Who, From string
	Method    string // such as ClusterService/Flip
	In, Out   any    // the request and the response
	Error     string
}

// Change returns the call as an event. It is not ok for a dry run. It quotes names only, never a file or a value.
func (c Call) Change() (change Change, ok bool) {
	change = Change{Kind: "call", Who: c.Who, From: c.From, Method: c.Method, Error: c.shownError(), About: &watershedv1.Subject{}}
	what := cmp.Or(c.ofJobs(change.About), c.ofCluster(change.About), "call "+c.Method)
	switch in := c.In.(type) {
	case *watershedv1.ReplayRequest:
		if in.GetDryRun() {
			return change, false
		}
	case *watershedv1.RescaleRequest:
		if in.GetDryRun() {
			return change, false
		}
	case *watershedv1.ForceRequest:
		if in.GetDry() {
			return change, false
		}
		change.Shards = []uint32{in.GetShard()}
	case *watershedv1.FlipRequest:
		change.Shards = []uint32{in.GetShard()}
	}
	change.Text = cmp.Or(c.Who, "Somebody") + " asked to " + what
	return change, true
}

// shownError returns what readers are told of a failure. An error about a file may quote it, and a file is often refused just because it
// holds a secret.
func (c Call) shownError() string {
	in, ok := c.In.(interface{ GetFile() []byte })
	if ok && len(in.GetFile()) > 0 && c.Error != "" {
		return "the reason may quote the file, so only the caller and the audit line have it"
	}
	return summary.Clip(c.Error)
}

// named sets a field of a subject to a name from outside, and returns a phrase with it. It keeps nothing of a long name's memory.
func named(field *string, format, name string) string {
	*field = strings.Clone(strings.ToValidUTF8(name[:min(len(name), maxName)], "?"))
	return strings.TrimSpace(fmt.Sprintf(format, *field))
}

// ofJobs describes a call about a job, a pipe or a table, and fills in its subject. It returns "" for other calls.
func (c Call) ofJobs(about *watershedv1.Subject) string {
	kind := either(strings.HasPrefix(c.Method, "PipeService/"), "pipe", "job")
	switch in := c.In.(type) {
	case *watershedv1.ApplyJobRequest:
		out, _ := c.Out.(*watershedv1.ApplyJobResponse)
		if n := len(out.GetResults()); n > 0 { // each has an event of its own
			return fmt.Sprintf("apply a file with %d results", n)
		}
		return named(&about.Job, "apply "+either(out == nil, "a "+kind+" file", kind)+" %s", out.GetJob().GetName())
	case *watershedv1.DeclareRequest:
		return named(&about.Job, either(len(in.GetFile()) == 0, "drop the declaration of %s", "declare %s"), in.GetName())
	case *watershedv1.SetDefaultsRequest:
		return named(new(string), "set the default for unreachable regions to %s", in.GetUnreachable())
	case *watershedv1.DeleteJobRequest:
		return named(&about.Job, "delete "+kind+" %s", in.GetName())
	case *watershedv1.SkipRequest:
		return named(&about.Job, "skip records of job %s", in.GetName())
	case *watershedv1.SetRateRequest:
		if in.GetRate() > 0 {
			return named(&about.Job, "limit %s", in.GetName()) + fmt.Sprintf(" to %d records a second", in.GetRate())
		}
		return named(&about.Job, either(in.Rate == nil, "run %s at full speed", "pause %s"), in.GetName())
	case *watershedv1.ReplayRequest:
		out, _ := c.Out.(*watershedv1.ReplayResponse)
		return named(&about.Job, "replay job %s", cmp.Or(out.GetLineage().GetJob(), in.GetName()))
	case *watershedv1.SwitchRequest:
		return named(&about.Job, "switch job %s", in.GetName()) + " " + either(in.GetUndo(), "back", named(new(string), "to %s", in.GetTo()))
	case *watershedv1.RescaleRequest:
		if in.GetCancel() {
			return named(&about.Job, "cancel the rescale of job %s", in.GetName())
		}
		return named(&about.Job, "rescale job %s", in.GetName()) + fmt.Sprintf(" to parallelism %d", in.GetParallelism())
	case *watershedv1.ApplyTableRequest:
		out, _ := c.Out.(*watershedv1.ApplyTableResponse)
		return named(&about.Table, "apply "+either(out == nil, "a table file", "table")+" %s", out.GetTable().GetName())
	case *watershedv1.DropTableRequest:
		return named(&about.Table, "drop table %s", in.GetName())
	}
	return ""
}

// ofCluster is ofJobs for the calls of ClusterService.
func (c Call) ofCluster(about *watershedv1.Subject) string {
	var other string // a name for which a subject has no field
	switch in := c.In.(type) {
	case *watershedv1.AddNodeRequest:
		return named(&about.Node, "add node %s", in.GetId())
	case *watershedv1.DrainNodeRequest:
		return named(&about.Node, "drain node %s", in.GetId())
	case *watershedv1.RemoveNodeRequest:
		return named(&about.Node, "remove node %s", in.GetId())
	case *watershedv1.RebuildRequest:
		return named(&about.Node, "rebuild replicas"+either(in.GetNode() == "", "%s", " of node %s"), in.GetNode())
	case *watershedv1.ReplicateRequest:
		return fmt.Sprintf("give each shard %d replicas", in.GetReplication())
	case *watershedv1.FoundRegionRequest:
		return "found the region"
	case *watershedv1.AddRegionRequest:
		return named(&about.Region, "add region %s", in.GetRegion())
	case *watershedv1.RemoveRegionRequest:
		return named(&about.Region, "remove region %s", in.GetRegion())
	case *watershedv1.RegionAwayRequest:
		return named(&about.Region, "declare region %s away", in.GetRegion())
	case *watershedv1.ResyncRegionRequest:
		return named(&about.Region, "resync region %s", in.GetRegion())
	case *watershedv1.FlipRequest:
		return named(&about.Region, "make %s the owner of", in.GetTo())
	case *watershedv1.ForceRequest:
		return named(&about.Region, "force %s in as the owner of", in.GetTo())
	case *watershedv1.ReplayConflictRequest:
		return named(&other, "replay the lost write %s", in.GetId())
	case *watershedv1.DiscardConflictRequest:
		return named(&other, "discard the lost write %s", in.GetId())
	case *watershedv1.SealSourceRequest:
		return named(&about.Source, "seal source %s", in.GetSource())
	case *watershedv1.CheckpointRequest:
		return named(&other, either(in.GetSavepoint() == "", "make a checkpoint%s", "make savepoint %s"), in.GetSavepoint())
	case *watershedv1.DeleteSavepointRequest:
		return named(&other, "delete savepoint %s", in.GetSavepoint())
	case *watershedv1.RaiseRequest:
		return fmt.Sprint("raise the format to ", in.GetFormat())
	}
	return ""
}
