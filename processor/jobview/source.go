package jobview

import (
	"fmt"

	"github.com/watershed-db/watershed/internal/offsets"
	"github.com/watershed-db/watershed/processor/output"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Source is how far the answering region has come in a source: the lowest point over its shards.
type Source struct {
	Input       uint32  `json:"input"`
	Region      string  `json:"region"`
	Topic       string  `json:"topic"`
	Partition   int32   `json:"partition"`
	Incarnation uint32  `json:"incarnation"`
	Offset      int64   `json:"offset"`
	LogEnd      *int64  `json:"log_end"` // null if unknown
	Behind      *int64  `json:"behind"`
	Watermark   *string `json:"watermark"`
	Worker      string  `json:"worker"`
	Idle        bool    `json:"idle"`
	Waits       string  `json:"waits"` // why it is not idle
	Stopped     string  `json:"stopped"`
	StopCause   string  `json:"-"`      // the code for Stopped; "" if only the message was recorded
	Sealed      bool    `json:"sealed"` // its log continues as the next incarnation
	Copied      bool    `json:"copied"` // another region's source, worked here from the copy of its log
	Events      uint64  `json:"events"` // records below the offset: the sum of the next six
	Counted     uint64  `json:"counted"`
	Filtered    uint64  `json:"filtered"`
	Late        uint64  `json:"late"`
	Implausible uint64  `json:"implausible"`
	Invalid     uint64  `json:"invalid"`
	Expired     uint64  `json:"expired"` // records whose windows were gone, of those that the answering region has read
	Troubled    bool    `json:"-"`       // it is not being read, and Waits says why
	Paused      bool    `json:"-"`
}

// NewSource describes a source.
func NewSource(s *watershedv1.JobSource) Source {
	p := s.GetPoint()
	src := Source{
		Input: p.GetInput(), Region: p.GetRegion(), Topic: p.GetTopic(), Partition: p.GetPartition(),
		Incarnation: p.GetIncarnation(), Offset: p.GetOffset(),
		Watermark: output.TimeOrNull(p.GetWatermarkMs()), Worker: s.GetWorker(), Idle: s.GetIdle(), Waits: s.GetWaits(), Stopped: s.GetStopped(),
		Sealed: s.GetSealed(), Copied: s.GetCopied(), Expired: s.GetExpired(), Troubled: s.GetTroubled(), StopCause: s.GetStopCause(),
	}
	if why := s.GetHalt().GetReason(); why != "" {
		src.Stopped = why + ". So " + src.Stopped
	}
	if end := s.GetLogEnd(); end >= 0 {
		src.LogEnd, src.Behind = &end, new(offsets.Between(max(s.GetRead(), src.Offset), end))
	}
	for i, to := range []*uint64{&src.Counted, &src.Filtered, &src.Late, &src.Implausible, &src.Invalid} {
		if i < len(p.GetCounts()) {
			*to = p.GetCounts()[i]
			src.Events += *to
		}
	}
	src.Counted -= min(src.Expired, src.Counted) // a point can't tell them apart; some shards may be ahead of this one
	return src
}

// Name distinguishes a source from the others of its job.
func (s Source) Name() string {
	name := fmt.Sprintf("%s/%s/%d", s.Region, s.Topic, s.Partition)
	if s.Incarnation > 0 {
		name += fmt.Sprintf(" incarnation %d", s.Incarnation)
	}
	if s.Input > 0 {
		name += fmt.Sprintf(" (source %d)", s.Input+1)
	}
	return name
}

// State says what the source does.
func (s Source) State() string {
	switch {
	case s.Stopped != "":
		return "stopped: " + s.Stopped
	case s.Sealed:
		return "sealed"
	case s.Paused:
		return "paused"
	case s.Troubled:
		return "waiting: " + s.Waits
	case s.Idle:
		return "idle"
	case s.Copied:
		return "running from a copy"
	}
	return "running"
}

// ID is the name of a source on the command line.
func (s Source) ID() string {
	id := fmt.Sprintf("%s/%s/%d", s.Region, s.Topic, s.Partition)
	if s.Incarnation > 0 {
		id += fmt.Sprintf("@%d", s.Incarnation)
	}
	return id
}
