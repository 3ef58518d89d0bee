package workflow

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/internal/format"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/reassignment"
	"github.com/watershed-db/watershed/region/shard"
)

const previous, newest = format.Previous, format.Newest

// reporting returns a founded region with a format in each shard, and one that each node knows. 0 stands for no answer.
func reporting(shards []uint32, nodes ...uint32) *watershedv1.Region {
	r := &watershedv1.Region{Begins: shards[0]}
	for _, inForce := range shards {
		r.Shards = append(r.Shards, &watershedv1.Shard{Format: inForce})
	}
	for _, known := range nodes {
		r.Nodes = append(r.Nodes, &watershedv1.Node{Format: known})
	}
	return r
}

func unfounded(nodes ...uint32) *watershedv1.Region {
	r := reporting([]uint32{1, 1}, nodes...)
	r.Begins = 0
	return r
}

func TestARegionIsFoundedInTheNewestFormatUnlessItsDeploymentHasThePreviousOne(t *testing.T) {
	for name, c := range map[string]struct {
		other         *watershedv1.Region
		want, ifAdded uint32
	}{
		"the other is yet to come":            {&watershedv1.Region{}, newest, previous},
		"both are being founded":              {unfounded(newest, 0), newest, previous},
		"the other is founded":                {reporting([]uint32{newest, 1}, newest), newest, newest},
		"the other runs the previous release": {unfounded(newest, previous), previous, previous},
		"the other awaits its raise":          {reporting([]uint32{previous, previous}, newest), previous, previous},
	} {
		regions := []*watershedv1.Region{unfounded(newest), c.other}
		if got, ifAdded := foundingFormat(false, regions), foundingFormat(true, regions); got != c.want || ifAdded != c.ifAdded {
			t.Errorf("%s: format %d, and %d for an added region; want %d and %d", name, got, ifAdded, c.want, c.ifAdded)
		}
	}
}

func TestARegionFollowsAHigherFormatOnceAllItsNodesKnowIt(t *testing.T) {
	waiting, raised := []uint32{previous, previous}, []uint32{newest, newest}
	for name, c := range map[string]struct {
		own, other *watershedv1.Region
		want       uint32
	}{
		"nobody is raised":       {reporting(waiting, newest), reporting(waiting, newest), previous},
		"the other is raised":    {reporting(waiting, newest, newest), reporting(raised, newest), newest},
		"a node is older":        {reporting(waiting, newest, previous), reporting(raised, newest), previous},
		"a node is silent":       {reporting(waiting, newest, 0), reporting(raised, newest), previous},
		"an own shard is raised": {reporting([]uint32{newest, previous}, newest, 0), &watershedv1.Region{}, newest},
		"a founding has stopped": {reporting([]uint32{1, 1}, newest), &watershedv1.Region{}, previous},
	} {
		if got := targetFormat(formatsOf(c.own), c.other); got != c.want {
			t.Errorf("%s: format %d, want %d", name, got, c.want)
		}
	}
}

func TestOnlyARaiseThatIsUnderWayIsWaitedFor(t *testing.T) {
	waiting, raised := []uint32{previous, previous}, []uint32{newest, newest}
	for name, c := range map[string]struct {
		own, other  *watershedv1.Region
		want, waits bool
	}{
		"all are raised":                      {reporting(raised, newest), reporting(raised, newest), true, false},
		"the other is silent":                 {reporting(raised, newest), &watershedv1.Region{}, true, false},
		"nobody is raised":                    {reporting(waiting, newest), reporting(waiting, newest), false, false},
		"the other runs the previous release": {reporting(raised, newest), reporting(waiting, previous), false, false},
		"the other is about to follow":        {reporting(raised, newest), reporting(waiting, newest), true, true},
	} {
		w := newWorld(t, "b")
		if _, err := w.Propose(t.Context(), 0, &shard.Note{Name: reassignment.Note, Value: []byte("founded")}); err != nil {
			t.Fatal(err)
		}
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			w.look = func() []*watershedv1.Region {
				if time.Since(began) > time.Second {
					return []*watershedv1.Region{reporting(raised, newest)}
				}
				return []*watershedv1.Region{c.own, c.other}
			}
			if got, _ := w.Raised(t.Context()); got != c.want || (time.Since(began) > 0) != c.waits {
				t.Errorf("%s: %t after %s", name, got, time.Since(began))
			}
		})
	}
}
