package plan

import (
	"slices"
)

// BoundValuesPin lets a job's rows have values named WindowStart and WindowEnd. SQL computes windows so where rows have no watermark.
const BoundValuesPin = "bound_values"

// IsBound reports whether a name is that of a bound of windows.
func IsBound(name string) bool { return name == WindowStart || name == WindowEnd }

// HidesBounds reports whether one of the stage's values has the name of a bound. Its rows are then printed without their own bounds.
func (s *Stage) HidesBounds() bool {
	return s.Needs().Queries && slices.ContainsFunc(s.Body.Columns(), func(c RowColumn) bool { return IsBound(c.Name) })
}

// namesBounds is HidesBounds with the values that show leaves out. The file needs the pin for those too.
func (s *Stage) namesBounds() bool {
	return s.HidesBounds() || slices.ContainsFunc(s.Aggregation().AllColumns(), func(c RowColumn) bool { return IsBound(c.Name) })
}
