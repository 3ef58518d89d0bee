package service

import (
	"strings"

	"github.com/watershed-db/watershed/processor/sourcemap"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/lifecycle"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// versionConflicts lists the versions of jobs and tables that a fork has set aside, as far as a request asks for them.
func (s *Server) versionConflicts(r *catalog.Catalog, in *watershedv1.ConflictsRequest) (list []*watershedv1.Conflict) {
	for _, c := range r.Conflicts() {
		id := workflow.VersionConflictID(c.ID)
		text := describeVersion(c.Version)
		x := &watershedv1.Conflict{
			Id: id.String(), Regions: []string{s.o.Region}, Operation: workflow.CatalogOperation,
			Key:   &watershedv1.Value{Kind: &watershedv1.Value_Text{Text: c.Subject}},
			Epoch: uint64(id.EntryID.Epoch), Position: uint64(id.EntryID.Position), ByEpoch: catalog.EpochOf(c.By),
			ValueBytes: uint64(len(text)), Settled: c.Discarded, Reason: c.Reason,
		}
		switch in.GetId() {
		case x.Id:
			x.Value = []byte(text)
			list = append(list, x)
		case "":
			if !c.Discarded || in.GetSettled() {
				list = append(list, x)
			}
		}
	}
	return list
}

// describeVersion returns the files of a job or table as they were applied, for an operator who chooses between two versions.
func describeVersion(r *catalog.Catalog) string {
	var parts []string
	for _, e := range r.Tables() {
		parts = append(parts, string(e.File))
	}
	for _, e := range r.Jobs() {
		l := r.LineageOf(e)
		g, _ := l.Generation(e.Generation)
		text := string(e.File)
		if m := sourcemap.Of(e.File); m != nil && m.SQL != "" {
			text = m.SQL
		}
		parts = append(parts, g.Label()+" ("+lifecycle.StateOf(l, g)+"):\n"+text)
	}
	if parts == nil {
		return "deleted"
	}
	return strings.Join(parts, "\n")
}
