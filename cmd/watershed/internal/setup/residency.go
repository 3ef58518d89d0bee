package setup

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/sinks"
)

// adviseOnResidency notes the targets that may be outside a region which keeps topics. Over an earlier run it also suggests the check for
// jobs that would stop, since the folder does not know them.
func (b *builder) adviseOnResidency(o Options) {
	for _, r := range b.withData() {
		if len(r.config().Residency.Topics) == 0 {
			continue
		}
		for _, n := range r.nodes {
			b.Configs = append(b.Configs, n.config)
			for _, kind := range sinks.Kinds {
				for _, t := range n.config.Targets[kind.Name] {
					if t.Settings.Region() == "" {
						b.note("%s keeps topics, and it is not known where the target %s:%s is, so no new job may send rows of these topics there: set its region",
							r.Name, kind.Name, t.Name)
					}
				}
			}
		}
	}
	b.Endpoints = strings.Split(b.endpoints(), ",")
	b.Access = filepath.Join(b.Dir, "operator")
	if b.Configs != nil && !b.first && !o.Checked {
		b.Next = slices.Insert(b.Next, 0, fmt.Sprintf("watershed init %s --out %s --check", quote(o.File), quote(b.Dir)))
	}
}
