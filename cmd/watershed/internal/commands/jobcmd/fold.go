package jobcmd

import (
	"github.com/watershed-db/watershed/processor/output"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// addFoldShards adds the table of the shards of a job with a fold.
func addFoldShards(p *output.Page, states []*watershedv1.ShardState) {
	var rows [][]any
	for _, s := range states {
		if f := s.GetFold(); f != nil {
			rows = append(rows, []any{s.GetShard(), f.GetOwner(), output.Time(s.GetWatermarkMs()), output.Time(f.GetEndMs()), f.GetEvents(),
				f.GetRefused(), f.GetKeys(), f.GetRows(), f.GetUnsent()})
		}
	}
	p.Table([]string{"SHARD", "OWNER", "WATERMARK", "FOLDED TO", "EVENTS", "REFUSED", "KEYS", "ROWS", "UNSENT"}, rows)
}
