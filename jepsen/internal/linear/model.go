package linear

import (
	"fmt"

	"github.com/anishathalye/porcupine"

	"github.com/watershed-db/watershed/jepsen/internal/history"
)

// names identifies versions by their values: each write has a unique value, and the version of a write with unknown outcome
// may never have been reported.
type names map[string]string

// model is one key of a table: its state is its value, "" for none. A write of unknown outcome may also come last, after
// everything that was observed, so it need not have happened.
func model(known names) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, input, _ any) (bool, any) {
			now, o := state.(string), input.(history.Operation)
			switch o.Kind {
			case history.Put:
				return true, o.Value
			case history.Delete:
				return true, ""
			case history.Get:
				return o.Value == now, now
			}
			expected := known.has(o.Expect, now)
			switch {
			case o.Ack == history.Differs:
				return !expected && known.has(o.Version, now), now
			case expected:
				return true, o.Value
			}
			return o.Ack == history.Unknown, now
		},
		DescribeOperation: func(input, _ any) string { return describe(input.(history.Operation)) },
		DescribeState:     func(state any) string { return fmt.Sprintf("%q", state) },
	}
}

// has reports whether a version may belong to a value. A version whose value nobody saw may belong to any value whose own
// version is unknown.
func (n names) has(version, value string) bool {
	if version == "" || value == "" {
		return version == value
	}
	if of, ok := n[version]; ok {
		return of == value
	}
	for _, known := range n {
		if known == value {
			return false
		}
	}
	return true
}

func describe(o history.Operation) string {
	switch o.Kind {
	case history.Put:
		return fmt.Sprintf("put %s: %s %s", o.Value, o.Ack, o.Version)
	case history.Swap:
		return fmt.Sprintf("put %s if at %q: %s %s", o.Value, o.Expect, o.Ack, o.Version)
	case history.Delete:
		return fmt.Sprintf("delete: %s", o.Ack)
	}
	return fmt.Sprintf("get: %q %s", o.Value, o.Version)
}
