package service

import (
	"errors"
	"fmt"
	"math"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/job"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/replica"
	"github.com/watershed-db/watershed/region/shard"
)

// fromValue converts a client's value that can be part of a key.
func fromValue(v *watershedv1.Value) (crdt.Value, error) {
	switch k := v.GetKind().(type) {
	case nil:
		return crdt.Null(), nil
	case *watershedv1.Value_Bool:
		return crdt.Bool(k.Bool), nil
	case *watershedv1.Value_Int:
		return crdt.Int(k.Int), nil
	case *watershedv1.Value_Float:
		if math.IsNaN(k.Float) || math.IsInf(k.Float, 0) {
			return crdt.Value{}, fmt.Errorf("%v is not a valid value", k.Float)
		}
		return crdt.Float(k.Float), nil
	case *watershedv1.Value_Text:
		return crdt.Text(k.Text), nil
	default:
		return crdt.Value{}, errors.New("a key can't hold an integer beyond 64 bits")
	}
}

func toRow(r *job.Row, id uint32, generation string) *watershedv1.Row {
	out := &watershedv1.Row{
		Key: lists.Map(r.KeyValues, apivalue.Of), Values: lists.Map(r.Values, apivalue.Of),
		Revision: r.Revision, Complete: r.Complete, Shard: id, Generation: generation,
	}
	if !r.Global() {
		start, end := r.Start, r.End
		out.WindowStartMs, out.WindowEndMs = &start, &end
	}
	return out
}

func toPoint(s crdt.Source, p crdt.Point) *watershedv1.SourcePoint {
	return &watershedv1.SourcePoint{
		Input: uint32(s.Input), Region: string(s.Region), Topic: s.Topic, Partition: s.Partition, Incarnation: s.Incarnation,
		Offset: p.Offset, WatermarkMs: p.Watermark, Chain: p.Chain[:], Last: p.Last[:], Counts: p.Counts[:],
	}
}

func fromSource(p *watershedv1.SourcePoint) crdt.Source {
	return crdt.Source{
		Input: uint16(p.GetInput()), Region: crdt.RegionID(p.GetRegion()), Topic: p.GetTopic(), Partition: p.GetPartition(),
		Incarnation: p.GetIncarnation(),
	}
}

// toShardState returns what an answer from a state reflects.
func toShardState(r *replica.Replica, region string, st *shard.State, g *shard.Generation, omitPoints bool) *watershedv1.ShardState {
	out := &watershedv1.ShardState{
		Shard: uint32(r.Shard()), Region: region, AppliedIndex: st.Index, WatermarkMs: g.Watermark, HorizonMs: g.Horizon,
		Generation: g.ID[:], StalenessMs: r.Staleness().Milliseconds(), Expired: g.Expired, Fold: toFoldState(r, g),
	}
	if !omitPoints {
		points := g.Points()
		out.Points = lists.Map(points.Sources(), func(s crdt.Source) *watershedv1.SourcePoint { return toPoint(s, points[s]) })
	}
	out.Missing = lists.Strings(st.Unreachable)
	return out
}

func toColumns(j *job.Job) *watershedv1.Columns {
	name := func(c job.RowColumn) string { return c.Name }
	key, values := j.KeyColumns(), j.ValueColumns()
	return &watershedv1.Columns{
		Key: lists.Map(key, name), KeyTypes: lists.Map(key, apivalue.TypeOf),
		Values: lists.Map(values, name), ValueTypes: lists.Map(values, apivalue.TypeOf),
		Global: j.Window.Kind == keyspace.Global, Selected: selects(j),
	}
}

// columnsOf returns the columns of a generation, or nil if it is not known or has no rows to read.
func columnsOf(g *shard.Generation) *watershedv1.Columns {
	if g == nil || !g.Job.Needs().Queries {
		return nil
	}
	return toColumns(g.Job.Last())
}
