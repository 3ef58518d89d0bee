package outlet

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/valkey"
)

// valkeyFormat is the shard format that brings the sink.
const valkeyFormat = 12

// HasValkey reports whether the stage has a Valkey, and all its builds can write there.
func HasValkey(s *stage.Stage) bool { return s.Valkey != "" && s.Formats[0] >= valkeyFormat }

// Valkey returns the keys of all windows in the Valkey of a stage that has one.
func Valkey(s *stage.Stage, job Job) Outlet {
	addTarget(s, "valkey", "cache", "env:"+stage.ValkeyEnv)
	return Outlet{Kind: "Valkey", Host: schedule.Valkey, InPlace: true, Reader: keys{s.Valkey, job.Name},
		Entry: fmt.Sprintf("{valkey: {target: cache, prefix: %s, keep: windows}}", job.Name)}
}

type keys struct{ url, prefix string }

// Read implements Reader.
func (k keys) Read(ctx context.Context) (all Contents, err error) {
	rows, err := valkey.Rows(ctx, k.url, k.prefix+":*")
	for _, name := range lists.SortedKeys(rows) {
		all.add(name, []byte(rows[name]))
	}
	return all, err
}
