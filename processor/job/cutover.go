package job

import (
	"slices"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/migrate"
	"github.com/watershed-db/watershed/processor/plan"
)

// LoadIn is Load for those who judge records or keep their cells, while a format is in force. A job that an earlier release has stored
// follows that release's rules until the raise, since both builds share its records. Then it follows today's, from a crdt.Cutover on.
func LoadIn(inForce uint32, filename string, src []byte, pins []Pinned) (*plan.Plan, error) {
	if HasPin(pins, plan.FilePin) {
		return Load(filename, src, pins)
	}
	if inForce < format.Newest {
		pins = append(slices.Clip(pins), Pinned{migrate.BeforeRaise, 1})
	}
	p, err := Load(filename, src, pins)
	if err != nil {
		return nil, err
	}
	p.Rules = max(inForce, format.Previous)
	return p, nil
}
