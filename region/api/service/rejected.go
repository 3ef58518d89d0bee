package service

import (
	"fmt"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/flow/emission"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard"
)

// rejectedOf returns what the sinks of a generation have put aside of a shard's rows.
func (s *Server) rejectedOf(r *replica.Replica, g *shard.Generation) []*regionv1.RejectedRows {
	rows := s.o.Emission(r.Shard())
	if rows == nil {
		return nil
	}
	return lists.Map(rows.Rejected(g), func(x emission.Rejected) *regionv1.RejectedRows {
		return &regionv1.RejectedRows{Sink: x.Sink, Rows: x.Rows, Where: x.Where, Why: strings.ToValidUTF8(x.Why, "?"), AtMs: x.At.UnixMilli()}
	})
}

// warnOfRejectedRows adds one warning for each sink that has put rows aside in a region.
func warnOfRejectedRows(j *watershedv1.Job, region string, ofShards []*regionv1.RejectedRows) {
	rows, latest := map[string]uint64{}, map[string]*regionv1.RejectedRows{}
	for _, x := range ofShards {
		rows[x.GetSink()] += x.GetRows()
		if x.GetAtMs() >= latest[x.GetSink()].GetAtMs() {
			latest[x.GetSink()] = x
		}
	}
	for _, sink := range lists.SortedKeys(latest) {
		last := latest[sink]
		warnQuoting(j, fmt.Sprintf("rows that the sink %s has rejected in %s, and that went to %s instead: %d. The last one, at %s: ",
			sink, region, last.GetWhere(), rows[sink], time.UnixMilli(last.GetAtMs()).UTC().Format(time.RFC3339)), last.GetWhy())
	}
}
