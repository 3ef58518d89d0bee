package service

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/crdt"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/standby"
	"github.com/watershed-db/watershed/region/api/summary"
)

// announcedFor is how long a mirror's announcement counts.
const announcedFor = 20 * time.Second

// translator is what a mirror has last announced of its translation of one origin's offsets.
type translator struct {
	heard   time.Time
	problem string
}

// translatorOf reports whether a mirror has lately announced itself to this node.
func (s *Server) translatorOf(origin crdt.RegionID) (t translator, announced bool) {
	stored, _ := s.translators.Load(origin)
	t, _ = stored.(translator)
	return t, time.Since(t.heard) < announcedFor
}

// whyNoReport explains why a mirror that runs has no current report.
func (t translator) whyNoReport(deployment string, origin crdt.RegionID) error {
	if t.problem != "" {
		return fmt.Errorf("its mirror fails: %s", t.problem)
	}
	return fmt.Errorf("its mirror's report can't be read: grant the nodes Read on topic watershed-offsets.%s.%s", deployment, origin)
}

// groupChecks reports how current the offsets are that the mirror translates from another region. Nothing can be translated from a
// region that is lost, so its groups are then listed, but are no obstacle. Any node but the coordinator adds only what a mirror
// has announced to it.
func (s *Server) groupChecks(origin crdt.RegionID, lost, coordinates bool) []standby.Check {
	st := s.o.Router.State(0)
	translatable := len(topicWriters(st)) > 0
	if !translatable && len(otherTopics(st)) == 0 {
		return nil
	}
	var groups []*watershedv1.ConsumerGroup
	try := func(ctx context.Context) (err error) {
		var translated bool
		groups, translated, err = s.o.Logs.ConsumerGroups(ctx, s.o.Deployment, origin)
		switch mirror, announced := s.translatorOf(origin); {
		case lost:
			return nil
		case announced && ((err == nil && !translated) || (err != nil && mirror.problem != "")):
			return mirror.whyNoReport(s.o.Deployment, origin)
		case !coordinates:
			return nil
		case err == nil && !translated && translatable:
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
	if !coordinates {
		report = nil
	}
	action := "take over the consumer groups of " + string(origin)
	return []standby.Check{{Kind: standby.Offsets, Subject: string(origin) + "/", Action: action, Try: try, Report: report}}
}

func groupObstacle(g *watershedv1.ConsumerGroup) *watershedv1.Obstacle {
	o := &watershedv1.Obstacle{Check: string(standby.Offsets), Level: "warning", Subject: g.GetOrigin() + "/" + g.GetTopic()}
	switch g.GetState() {
	case "stale":
		age := (time.Duration(g.GetAgeMs()) * time.Millisecond).Round(time.Second)
		o.Text = fmt.Sprintf("has offsets for group %s on topic %s that are %v old: %s. See \"A consumer group's offsets are stale\" in the runbook",
			g.GetGroup(), g.GetTopic(), age, cmp.Or(g.GetDetail(), "the mirror has not caught up"))
	case "conflict", "untranslated":
		o.Text = fmt.Sprintf("does not translate the offsets of group %s on topic %s: %s", g.GetGroup(), g.GetTopic(), g.GetDetail())
	default:
		return nil
	}
	return o
}
