package job

import (
	"time"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
)

const startExpected = "earliest, latest, or a time such as 2026-01-01T00:00:00Z"

// start reads the start of the job or of a source.
func (p *parser) start(s strict.Pair) (start plan.Start, ok bool) {
	if !s.Given() {
		return start, true
	}
	text := s.Value.Value
	if s.Value.ShortTag() != "!!timestamp" {
		if text, ok = p.Text(s.Value, "start", startExpected); !ok {
			return start, false
		}
	}
	at, err := time.Parse(time.RFC3339, text)
	switch {
	case text == "earliest":
		return start, true
	case text == "latest":
		return plan.Start{Kind: plan.Latest}, true
	case err == nil:
		return plan.Start{Kind: plan.StartAt, Time: at.UnixMilli()}, true
	default:
		p.Fail(s.Value, startExpected, "start is %q", strict.Shorten(text))
	}
	return start, false
}
