package router

import (
	"cmp"
	"fmt"
	"math"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// EncodeResult returns a command's result in its wire form.
func EncodeResult(r shard.Result) *regionv1.Result {
	out := &regionv1.Result{
		Index: r.Index, Outcome: uint32(r.Code), Reason: r.Reason, Copy: r.Copy, Generation: r.Generation[:],
		Refusal: uint32(r.Refusal), Fed: r.AppendFed(nil), Withheld: r.Withheld.AppendTo(nil),
	}
	out.Points = lists.Map(r.Points, func(sp crdt.SourcePoint) []byte { return crdt.AppendPoint(crdt.AppendSource(nil, sp.Source), sp.Point) })
	out.Sources = lists.Map(r.Sources, func(s crdt.Source) []byte { return crdt.AppendSource(nil, s) })
	out.Each = lists.Map(r.Each, EncodeResult)
	return out
}

// DecodeResult takes a result from another node. It fails if that is malformed.
func DecodeResult(m *regionv1.Result) (shard.Result, error) {
	r := shard.Result{Index: m.GetIndex(), Reason: m.GetReason(), Copy: m.GetCopy()}
	if o := m.GetOutcome(); o < uint32(shard.Applied) || o > math.MaxUint8 {
		return shard.Result{}, fmt.Errorf("malformed response from the shard's leader: unknown result code %d. The write may or may not have been applied. If this repeats, report a bug", o)
	}
	r.Code = shard.Code(m.GetOutcome())
	if m.GetRefusal() > math.MaxUint8 {
		return shard.Result{}, fmt.Errorf("malformed response from the shard's leader: unknown rejection code %d. The write may or may not have been applied. If this repeats, report a bug", m.GetRefusal())
	}
	r.Refusal = tables.Refusal(m.GetRefusal())
	if g := m.GetGeneration(); len(g) != len(r.Generation) {
		return shard.Result{}, fmt.Errorf("malformed response from the shard's leader: the id of the job version has %d bytes, expected %d. The write may or may not have been applied. If this repeats, report a bug", len(g), len(r.Generation))
	}
	r.Generation = crdt.GenerationID(m.GetGeneration())
	for _, b := range m.GetPoints() {
		s, rest, err := crdt.CutSource(b)
		if err != nil {
			return shard.Result{}, fmt.Errorf("decode result: %w", err)
		}
		p, err := crdt.DecodePoint(rest)
		if err != nil {
			return shard.Result{}, fmt.Errorf("decode result: %w", err)
		}
		r.Points = append(r.Points, crdt.SourcePoint{Source: s, Point: p})
	}
	for _, each := range m.GetEach() {
		one, err := DecodeResult(each)
		if err != nil {
			return shard.Result{}, err
		}
		r.Each = append(r.Each, one)
	}
	err := cmp.Or(r.ReadFed(m.GetFed()), r.Withheld.Decode(m.GetWithheld()))
	if err != nil {
		return shard.Result{}, fmt.Errorf("decode result: %w", err)
	}
	r.Sources, err = toSources(m.GetSources())
	if err != nil {
		return shard.Result{}, fmt.Errorf("decode result: %w", err)
	}
	return r, nil
}
