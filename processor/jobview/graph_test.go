package jobview

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/output"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestTheGraphHasTheRowsOfAllShardsAndTheWatermarkOfTheSlowest(t *testing.T) {
	shard := func(rows uint64, at int64) *watershedv1.ShardState {
		stage := func(name, kind string, inputs ...*watershedv1.StageInput) *watershedv1.StageState {
			return &watershedv1.StageState{Name: name, Kind: kind, Inputs: inputs, Fed: true, WatermarkMs: at}
		}
		return &watershedv1.ShardState{Stages: []*watershedv1.StageState{
			stage("totals", "aggregates", &watershedv1.StageInput{Topic: "orders"}),
			stage("named", "left join", &watershedv1.StageInput{Rows: &rows, WatermarkMs: at}, &watershedv1.StageInput{Topic: "shops", From: 1}),
			stage("", "union", &watershedv1.StageInput{From: 1, WatermarkMs: 9000}, &watershedv1.StageInput{Rows: &rows, WatermarkMs: at}),
		}}
	}
	source := func(input uint32, at int64, idle bool) *watershedv1.JobSource {
		return &watershedv1.JobSource{Idle: idle, Point: &watershedv1.SourcePoint{Input: input, WatermarkMs: at, Counts: []uint64{10, 1, 0, 0, 0}}}
	}
	stages := newStages([]*watershedv1.ShardState{shard(3, 5000), shard(4, 2000)},
		source(0, 1000, true), source(0, 8000, false), source(0, 7000, false), source(1, 3000, true), source(1, 4000, true))
	var p output.Page
	var got strings.Builder
	AddGraph(&p, stages)
	p.Text(stageWaits(stages)[1])
	const want = `GRAPH         ROWS  KIND                  WATERMARK
(last)        -     union                 1970-01-01T00:00:02Z
├ named       -     left join             1970-01-01T00:00:09Z
│ ├ totals    7     aggregates            1970-01-01T00:00:02Z
│ │ └ orders  30    topic                 1970-01-01T00:00:07Z
│ └ shops     20    topic                 1970-01-01T00:00:04Z
└ totals      7     the same stage again  1970-01-01T00:00:02Z
the stage (last) is complete up to 1970-01-01T00:00:02Z, as far as the rows of totals have come from shard 0
`
	if err := p.Print(&got); err != nil || got.String() != want {
		t.Errorf("%v, and it prints\n%s", err, &got)
	}
}

func TestAQuietJobSaysWhichStageHoldsRowsBack(t *testing.T) {
	const (
		in     = `format: json, time: {field: ts, unit: ms}, key: [k]`
		joined = `select: {v: b.v}, sources: [{as: a, topic: a, ` + in + `}, {as: b, topic: b, ` + in
		framed = `select: {v: s}, sources: [{topic: a, ` + in + `}], over: {values: {s: `
	)
	for body, waits := range map[string]bool{
		joined + `, table: true, envelope: upsert}], join: {lookup: b}`: true,
		joined + `, table: true, envelope: upsert}], join: {}`:          false,
		joined + `}], join: {between: [0s, 3s]}`:                        true,
		framed + `{of: sum(v), range: [-3s, 0s]}}}`:                     true,
		framed + `sum(v)}}`: false,
	} {
		p, err := job.LoadJob("a", []byte("{name: a, retention: forever, "+body+"}"))
		if err != nil {
			t.Fatal(err)
		}
		got := strings.Join(OpenWindows{Idle: 2, Stages: []Stage{{Stage: "s", Kind: p.First().Kind()}}}.Lines(), "\n")
		if strings.Contains(got, "hold back its newest rows") != waits || strings.Contains(got, "heartbeat") != waits {
			t.Errorf("of %s it says\n%s", body, got)
		}
	}
}
