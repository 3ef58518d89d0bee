package sqljob

import (
	"slices"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
)

// sortedOption makes all of a view's joins that have a range sort their sides, or none.
const sortedOption = "join.sorted"

// sorting decides which joins of a job sort their sides. That takes a second copy of each topic.
type sorting struct {
	always, never bool
	refused       bool     // the view's option says never
	inPlace       []string // topics; see joinedInPlace
	used          bool     // a join has a range
}

// follow takes the choice of a view's options, if they have one.
func (s *sorting) follow(options []sql.Option) error {
	switch set := optionAt(options, sortedOption); {
	case set == nil:
	case set.Kind != sql.Bool:
		return sql.Errorf(set, sql.WrongValue, "true or false", "%s is %q", sortedOption, strict.Shorten(set.Text))
	default:
		s.always, s.never = set.Text == "true", set.Text == "false"
		s.refused = s.never
	}
	return nil
}

// pays reports whether a join should sort its sides for a range.
func (s *sorting) pays(j *join, r *joinRange) bool {
	points, bounds := j.sides[r.points], j.sides[1-r.points]
	stays := func(x *side) bool { // a table that is joined by its primary key has one candidate for each row
		return x.input().readsTopic() && (x.in.table || slices.Contains(s.inPlace, x.in.topic))
	}
	// Events that follow another one, as the payments of an order do, mostly have its id as their key, and so one candidate too.
	follows := func(c comparison) bool {
		return points.readsTopic() && bounds.readsTopic() && points.in.isTime(c.point) && bounds.in.isTime(c.bound)
	}
	switch {
	case s.always:
		return true
	case stays(points), stays(bounds), slices.ContainsFunc(r.comparisons, follows):
		return false
	}
	return !r.single || !points.hasOneRowPerKey()
}

// joinedInPlace returns the topics that a running job stores in a global join, and sorts for none. They stay so, since an edit could not
// take over their state otherwise.
func joinedInPlace(running *plan.Plan) (topics []string) {
	var sorted []string
	for _, s := range running.Stages {
		join := s.Join()
		if join == nil || join.Over != nil || s.Body.Needs().Order { // only a global join needs no order
			continue
		}
		for _, in := range s.Inputs {
			topics = append(topics, in.Topic)
		}
		for _, e := range s.Edges {
			if from := running.StageAt(e.From); join.Range != nil && from.Selection() != nil && from.Join() == nil {
				sorted = append(sorted, from.Inputs[0].Topic)
			}
		}
	}
	return slices.DeleteFunc(topics, func(topic string) bool { return topic == "" || slices.Contains(sorted, topic) })
}
