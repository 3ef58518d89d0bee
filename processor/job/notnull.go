package job

import (
	"slices"

	"github.com/watershed-db/watershed/internal/strict"
)

// notNull reads the fields that every record of a source must have, and returns their slots.
func (p *parser) notNull(m strict.Pair, what string, s *scope) (slots []int) {
	if !m.Given() {
		return nil
	}
	const expected = "a list of fields such as [order, price]"
	for _, item := range p.Items(m.Value, what, expected) {
		name, ok := p.Text(item, "a part of "+what, expected)
		if !ok {
			continue
		}
		if field := p.field(item, name, s); field != nil {
			if slot, _ := field.Bare(); !slices.Contains(slots, slot) {
				slots = append(slots, slot)
			}
		}
	}
	if len(m.Value.Content) == 0 && len(p.Errs) == 0 {
		p.Fail(m.Value, expected, "%s is empty", what)
	}
	return slots
}
