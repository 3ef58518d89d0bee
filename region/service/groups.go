package service

import (
	"context"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/edition"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/internal/standby"
	"github.com/watershed-db/watershed/region/internal/summary"
)

// groupChecks reports how current the offsets are that the mirror translates from another region. Nothing can be translated from a
// region that is lost, so its groups are then listed, but are no obstacle.
func (s *Server) groupChecks(origin crdt.RegionID, lost bool) []standby.Check {
	if len(topicWriters(s.o.Router.State(0))) == 0 {
		return nil
	}
	var groups []*watershedv1.ConsumerGroup
	try := func(ctx context.Context) (err error) {
		var translated bool
		groups, translated, err = s.o.Logs.ConsumerGroups(ctx, s.o.Deployment, origin)
		switch {
		case lost:
			return nil
		case err == nil && !translated && !s.o.Edition.Before(edition.Of2027):
			return standby.Absent(fmt.Sprintf("has no offsets for the consumer groups of %s: run a mirror with `offsets`", origin))
		}
		return err
	}
	report := func(trial *reportv1.Trial) {
		named := map[[2]string]bool{} // one group stands for all of a topic that are in its state
		for _, g := range groups {
			g.Region, g.Detail = s.o.Region, summary.Clip(g.GetDetail())
			trial.Groups = append(trial.Groups, g)
			key := [...]string{g.GetTopic(), g.GetState()}
			if o := groupObstacle(g); o != nil && !lost && !named[key] {
				named[key] = true
				trial.Obstacles = append(trial.Obstacles, o)
			}
		}
	}
	action := "take over the consumer groups of " + string(origin)
	return []standby.Check{{Kind: standby.Offsets, Subject: string(origin) + "/", Action: action, Try: try, Report: report}}
}

func groupObstacle(g *watershedv1.ConsumerGroup) *watershedv1.Obstacle {
	o := &watershedv1.Obstacle{Check: string(standby.Offsets), Subject: g.GetOrigin() + "/" + g.GetTopic()}
	switch g.GetState() {
	case "stale":
		age := (time.Duration(g.GetAgeMs()) * time.Millisecond).Round(time.Second)
		o.Level = "warning"
		o.Text = fmt.Sprintf("has offsets for group %s on topic %s that are %v old: %s", g.GetGroup(), g.GetTopic(), age, g.GetDetail())
	case "conflict":
		o.Level = "note"
		o.Text = fmt.Sprintf("does not translate the offsets of group %s on topic %s: %s", g.GetGroup(), g.GetTopic(), g.GetDetail())
	default:
		return nil
	}
	return o
}
