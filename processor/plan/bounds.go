package plan

import (
	"slices"
)

// IsBound reports whether a name is that of a bound of windows.
func IsBound(name string) bool { return name == WindowStart || name == WindowEnd }

// HidesBounds reports whether one of the stage's values has the name of a bound. Its rows are then printed without their own bounds.
func (s *Stage) HidesBounds() bool {
	return s.Needs().Queries && slices.ContainsFunc(s.Body.Columns(), func(c RowColumn) bool { return IsBound(c.Name) })
}
