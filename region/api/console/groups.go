package console

import (
	"time"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// groupRow is a consumer group whose offsets are translated to a region.
type groupRow struct {
	*watershedv1.ConsumerGroup
	Badge badge
	Age   time.Duration
}

func groupRows(o *watershedv1.OverviewResponse, region string) (rows []groupRow) {
	for _, g := range o.Groups {
		if g.Region == region {
			rows = append(rows, groupRow{g, groupState(g), (time.Duration(g.AgeMs) * time.Millisecond).Round(time.Second)})
		}
	}
	return rows
}

func groupState(g *watershedv1.ConsumerGroup) badge {
	switch g.State {
	case "current":
		return badge{fine, "Current"}
	case "local":
		return badge{fine, "Reads here"}
	case "conflict":
		return badge{warning, "Active in both"}
	case "untranslated":
		return badge{warning, "Not translated"}
	}
	return badge{warning, "Stale"}
}
