package outlet

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/versions"
)

// Repaired reports whether a sink must end with exactly the job's rows, whatever has happened.
func (c Costs) Repaired(sink Outlet) bool { return c.Repairs && !sink.WriteOnly }

// JudgeConsumers calls judge with the rows that each consumer of a sink ends with, and returns its first error.
//
// One consumer was written before there were repairs, and follows sweeps and the rules for sessions. If the sink is repaired, another
// follows only the one rule. Both must also do without the topics of removed regions.
func (c Costs) JudgeConsumers(sink Outlet, view []Version, sessions bool, judge func([]versions.Version) error) error {
	reads := func(where string, view []Version) error {
		if err := judge(versions.Current(Plain(view), sessions && !sink.InPlace)); err != nil {
			return fmt.Errorf("by the rules for sweeps and sessions%s, %w", where, err)
		}
		if !c.Repaired(sink) {
			return nil
		}
		if err := judge(versions.ByOneRule(Plain(view))); err != nil {
			return fmt.Errorf("by the one rule%s, %w", where, err)
		}
		return nil
	}
	if sink.Regional && len(c.Removed) > 0 && c.Repairs {
		left := lists.Filter(view, func(v Version) bool { return !slices.Contains(c.Removed, v.Region) })
		// Nobody can retract what only the topic of an abandoned region has.
		if err := reads(" and without removed regions", left); err != nil || c.Abandoned {
			return err
		}
	}
	return reads("", view)
}

// Plain returns versions without their places.
func Plain(view []Version) []versions.Version {
	return lists.Map(view, func(v Version) versions.Version { return v.Version })
}
