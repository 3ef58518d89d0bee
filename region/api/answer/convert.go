package answer

import (
	"errors"
	"fmt"
	"math"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard"
)

// KeyValue converts a client's value that can be part of a key.
func KeyValue(v *watershedv1.Value) (crdt.Value, error) {
	switch k := v.GetKind().(type) {
	case nil:
		return crdt.Null(), nil
	case *watershedv1.Value_Bool:
		return crdt.Bool(k.Bool), nil
	case *watershedv1.Value_Int:
		return crdt.Int(k.Int), nil
	case *watershedv1.Value_Float:
		if math.IsNaN(k.Float) || math.IsInf(k.Float, 0) {
			return crdt.Value{}, fmt.Errorf("%v is not a valid key value: use a finite number, not NaN or infinity", k.Float)
		}
		return crdt.Float(k.Float), nil
	case *watershedv1.Value_Text:
		return crdt.Text(k.Text), nil
	default:
		return crdt.Value{}, errors.New("a key can't contain an integer of more than 64 bits")
	}
}

// Row converts a row of the shard id.
func Row(r *rows.Row, id uint32, generation string) *watershedv1.Row {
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

// ShardState returns what an answer from a state reflects.
func ShardState(r *replica.Replica, region string, st *shard.State, g *shard.StageView, omitPoints bool) *watershedv1.ShardState {
	out := &watershedv1.ShardState{
		Shard: uint32(r.Shard()), Region: region, AppliedIndex: st.Index, WatermarkMs: g.Watermark, HorizonMs: g.Horizon,
		Generation: g.ID[:], StalenessMs: r.Staleness().Milliseconds(), Expired: g.Expired, Fold: toFoldState(r, g),
	}
	if !omitPoints {
		points := g.Points()
		out.Points = lists.Map(points.Sources(), func(s crdt.Source) *watershedv1.SourcePoint { return apivalue.Point(s, points[s]) })
	}
	if !g.Regional() {
		out.Missing = lists.Strings(st.Unreachable)
	}
	return out
}

// Columns returns the columns of a stage's rows.
func Columns(stage *plan.Stage) *watershedv1.Columns {
	name := func(c plan.RowColumn) string { return c.Name }
	valueType := func(c plan.RowColumn) *watershedv1.ColumnType {
		t := apivalue.TypeOf(c)
		t.TimePlaces = uint32(stage.TimePlaces(c.Name))
		return t
	}
	key, values := stage.KeyColumns(), stage.ValueColumns()
	return &watershedv1.Columns{
		Key: lists.Map(key, name), KeyTypes: lists.Map(key, apivalue.TypeOf),
		Values: lists.Map(values, stage.NameOf), ValueTypes: lists.Map(values, valueType),
		Global: stage.Window.Kind == keyspace.Global, Selected: Selects(stage),
	}
}

// PublicColumns is Columns for rows that have their public keys.
func PublicColumns(stage *plan.Stage) *watershedv1.Columns {
	columns := Columns(stage.Public())
	columns.Opaque, columns.HidesKey = stage.Opaque, stage.HidesMembers()
	if stage.Stored == nil && stage.Original().IsLast() {
		columns.Own = stage.Plan.OwnColumns()
	}
	return columns
}

// ColumnsOf returns the columns of a generation, or nil if it is not known or has no rows to read.
func ColumnsOf(g *shard.Generation) *watershedv1.Columns {
	if g == nil || !g.Plan.Needs().Queries {
		return nil
	}
	return PublicColumns(g.Plan.Last())
}

// ShownState is ShardState for a whole generation: with the times of its rows, and with its stages.
func ShownState(r *replica.Replica, region string, st *shard.State, g *shard.Generation, omitPoints bool) *watershedv1.ShardState {
	out := ShardState(r, region, st, g.Result(), omitPoints)
	out.Stages = stageStates(st, g)
	return out
}

// StageLabel returns what messages call a stage.
func StageLabel(stage *plan.Stage) string { return stage.Label() }

// toFoldState returns what is confirmed of a generation's fold on a replica; nil if it has none, or that can't be read.
func toFoldState(r *replica.Replica, g *shard.StageView) *watershedv1.FoldState {
	if !g.Spec.Needs().Owner {
		return nil
	}
	snap, err := r.Snapshot()
	if err != nil {
		return nil
	}
	defer snap.Close()
	v, err := snap.Fold(g.ID, snap.Ownership().Record.Confirmed)
	if err != nil {
		return nil
	}
	sent, err := v.Sent()
	if err != nil {
		return nil
	}
	owner, _ := snap.Owner()
	return &watershedv1.FoldState{Owner: string(owner), EndMs: v.Done.End, Keys: v.Keys, Events: v.Events, Rows: v.Written.Rows,
		Unsent: v.Written.Rows - sent.Least(g.Plan.FoldOutlets()).Rows, Refused: v.Refused, LastRefusal: v.LastRefusal,
		Warning: r.FoldWarning(g.ID)}
}

// Selects reports whether a stage's rows come from a select.
func Selects(stage *plan.Stage) bool {
	slots := stage.Keys()
	return slots.Named && !slots.Grouped || stage.Needs().Pairs
}
