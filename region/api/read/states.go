package read

import (
	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/redact"
)

// RedactStates returns a response of Get, Scan or Watch with the states of its shards as a caller may see them. It copies no row, and
// does not change the response that it is given, which watchers may share. isRead is false for any other response.
func RedactStates(c redact.Clearance, response any) (_ any, isRead bool, _ error) {
	change := func(s *watershedv1.ShardState) *watershedv1.ShardState { return redact.Message(c, s) }
	switch m := response.(type) {
	case *watershedv1.GetResponse:
		return &watershedv1.GetResponse{
			Columns: m.Columns, Rows: m.Rows, Complete: m.Complete, Shard: change(m.Shard), OtherShards: lists.Map(m.OtherShards, change),
		}, true, nil
	case *watershedv1.ScanResponse:
		out := &watershedv1.ScanResponse{Part: m.Part, Complete: m.Complete}
		switch part := m.Part.(type) {
		case *watershedv1.ScanResponse_Shard:
			out.Part = &watershedv1.ScanResponse_Shard{Shard: change(part.Shard)}
		case *watershedv1.ScanResponse_Summary:
			out.Part = &watershedv1.ScanResponse_Summary{Summary: &watershedv1.ScanSummary{Shards: lists.Map(part.Summary.GetShards(), change)}}
		}
		return out, true, nil
	case *watershedv1.WatchResponse:
		return &watershedv1.WatchResponse{Columns: m.Columns, Rows: m.Rows, Shard: change(m.Shard), Snapshot: m.Snapshot, Synced: m.Synced}, true, nil
	case *encoded:
		out, err := m.redacted(c)
		return out, true, err
	}
	return nil, false, nil
}
