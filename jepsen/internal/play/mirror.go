package play

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/network"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

func (p *Play) archive() string { return filepath.Join(p.o.Dir, stage.ArchiveFolder) }

// startMirrors starts a mirror of the workloads' inputs in each region, if the schedule has any.
func (p *Play) startMirrors(ctx context.Context) error {
	s := p.stage
	switch {
	case !s.Schedule.RunsMirrors():
		return nil
	case s.Pulsar != nil:
		return errors.New("mirrors and archives are played only with Kafka in every region: leave them out, or the server pulsar")
	}
	for _, r := range s.Cluster.LogRegions() {
		host, err := s.Network.AddHost(stage.Mirror(r.Name))
		if err != nil {
			return err
		}
		m := &mirror{region: r, host: host, dir: filepath.Join(s.Dir, r.Name+"-mirror"), settings: p.mirrorSettings(r), book: s.Verdicts}
		if err := m.Run(ctx); err != nil {
			return fmt.Errorf("start the mirror of %s: %w", r.Name, err)
		}
		s.Cleanup(m.Kill)
		s.Servers[stage.Mirror(r.Name)] = m
	}
	return nil
}

type settings = map[string]any

func (p *Play) mirrorSettings(r *cluster.Region) settings {
	s := p.stage
	file := settings{"deployment": s.Cluster.Name, "region": r.Name, "kafka": settings{"brokers": r.Kafka}, "interval": "500ms",
		"topics": lists.SortedKeys(s.Inputs())}
	if s.Schedule.Has(schedule.Mirror) && len(s.Cluster.LogRegions()) > 1 {
		others := lists.Filter(s.Cluster.LogRegions(), func(other *cluster.Region) bool { return other != r })
		file["origins"] = lists.Map(others, func(other *cluster.Region) settings {
			return settings{"region": other.Name, "kafka": settings{"brokers": other.Kafka}}
		})
	}
	if s.TranslatesOffsets() && len(s.Jobs()) > 0 { // only those jobs have consumer groups
		file["offsets"], file["endpoints"] = settings{"only": true, "groups": []string{"*"}}, r.Nodes.Endpoints()
	}
	if s.Schedule.Has(schedule.Archive) {
		file["archives"] = []settings{{"url": p.archive(), "interval": "2s"}}
	}
	return file
}

// mirror is a region's `watershed mirror`. It starts with the build that the region's first node has.
type mirror struct {
	region   *cluster.Region
	host     *network.Host
	dir      string
	settings settings
	book     *verdict.Book
	process  *child.Process // nil after Kill
}

func (m *mirror) Kill() {
	if m.process == nil {
		return
	}
	if m.process.Ended() {
		m.book.Violated(verdict.Processes, fmt.Sprintf("the mirror of %s has ended by itself: %v", m.region.Name, m.process.Err()))
	}
	m.process.Kill()
	m.process = nil
}

func (m *mirror) Run(context.Context) error {
	config := filepath.Join(m.dir, "mirror.yaml")
	text, err := json.Marshal(m.settings) // which is YAML too
	if err := errors.Join(err, os.MkdirAll(m.dir, 0o755), os.WriteFile(config, text, 0o600)); err != nil {
		return err
	}
	// Under this name the log is judged and kept like a node's.
	log, err := os.OpenFile(filepath.Join(m.dir, "node.log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(m.region.Nodes[0].Binary(), "mirror", "--config", config)
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.Env = cluster.Environment()
	m.process, err = m.host.Start(cmd)
	return err
}
