package service

import (
	"cmp"
	"fmt"

	"github.com/watershed-db/watershed/internal/lists"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
)

// enoughRecords is how many records show that a field is absent, if workers have not seen all. A restart must not make each
// optional field a suspect.
const enoughRecords = 1000

// addSuspicions warns of what looks wrong in the records of a job's inputs, as `watershed run` does.
func addSuspicions(j *watershedv1.Job, status func(*watershedv1.SourcePoint) coordinator.SourceStatus) {
	byInput := map[uint32][]*regionv1.Sight{}
	for _, src := range j.GetSources() {
		input := src.GetPoint().GetInput()
		if sight := status(src.GetPoint()).Sight; sight != nil {
			byInput[input] = append(byInput[input], sight)
		}
	}
	for _, input := range lists.SortedKeys(byInput) {
		for _, what := range suspicionsOf(byInput[input]) {
			j.Doubts = append(j.Doubts, warnQuoting(j, doubtWarning+": ", what))
		}
	}
}

// suspicionsOf returns what the sources of one input bear out.
func suspicionsOf(sights []*regionv1.Sight) (all []string) {
	type evidence struct {
		sources int
		hint    string
		proved  bool
	}
	found := map[string]evidence{}
	var records uint64
	for _, sight := range sights {
		records += sight.GetRecords()
		for _, s := range sight.GetSuspicions() {
			e := found[s.GetWhat()]
			found[s.GetWhat()] = evidence{e.sources + 1, cmp.Or(e.hint, s.GetHint()), s.GetProved()}
		}
	}
	whole := lists.All(sights, (*regionv1.Sight).GetWhole)
	for _, what := range lists.SortedKeys(found) {
		e := found[what]
		unanimous := e.sources == len(sights)
		switch {
		case e.proved, unanimous && whole:
			all = append(all, what+e.hint)
		case unanimous && records >= enoughRecords:
			all = append(all, fmt.Sprintf("%s%s, among the latest %d", what, e.hint, records))
		}
	}
	return all
}
