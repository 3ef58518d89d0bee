package apivalue

import (
	"github.com/watershed-db/watershed/crdt"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Point converts a source and its point.
func Point(s crdt.Source, p crdt.Point) *watershedv1.SourcePoint {
	return &watershedv1.SourcePoint{
		Input: uint32(s.Input), Region: string(s.Region), Topic: s.Topic, Partition: s.Partition, Incarnation: s.Incarnation,
		Offset: p.Offset, WatermarkMs: p.Watermark, Chain: p.Chain[:], Last: p.Last[:], Counts: p.Counts[:],
	}
}

// SourceOf returns the source that a point belongs to.
func SourceOf(p *watershedv1.SourcePoint) crdt.Source {
	return crdt.Source{
		Input: uint16(p.GetInput()), Region: crdt.RegionID(p.GetRegion()), Topic: p.GetTopic(), Partition: p.GetPartition(),
		Incarnation: p.GetIncarnation(),
	}
}
