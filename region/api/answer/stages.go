package answer

import (
	"cmp"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
)

// stageStates returns the stages of a generation with their edges, or nil if it has only one.
func stageStates(st *shard.State, g *shard.Generation) (all []*watershedv1.StageState) {
	if g.Stages() == 1 {
		return nil
	}
	topics := uint32(0)
	for number := range g.Stages() {
		s := g.Stage(number)
		from, _ := s.SlowestFeeder()
		state := &watershedv1.StageState{Name: s.Spec.Name, Kind: s.Spec.Kind(), WatermarkMs: s.Watermark, HorizonMs: s.Horizon, Fed: s.Fed(),
			WaitsFor: uint32(from)}
		for _, in := range s.Spec.Inputs {
			state.Inputs = append(state.Inputs, &watershedv1.StageInput{Topic: cmp.Or(in.CopyOf, in.Topic), From: topics, Alias: in.As})
			if !in.Staged {
				topics++
			}
		}
		for _, e := range s.Spec.Edges {
			in := state.Inputs[e.Input]
			rows, watermark := g.Passed(e.Number)
			in.From = uint32(e.From)
			in.WatermarkMs = watermark
			if s.Spec.Computed != nil || (s.Spec.Virtual != nil && s.Spec.IsLast()) { // no rows pass until they are read
				in.WatermarkMs = s.Watermark
			} else {
				in.Rows = &rows
			}
		}
		all = append(all, state)
	}
	return all
}
