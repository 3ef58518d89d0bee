package plan

// settleJobRows sets how a stage reads the rows of other jobs.
func (s *Stage) settleJobRows() {
	stored := s.Plan.Stored
	unique := stored.UniqueRows && s.CanDeduplicateRows()
	for i := range s.Inputs {
		in := &s.Inputs[i]
		in.UniqueRows = unique
		in.RanksRevisions = !stored.UnrankedUpserts && s.mergesUpserts(*in)
		in.OrdersRevisions = in.RanksRevisions && !stored.UnorderedUpserts
		in.FollowsRebuilds = !stored.UnrankedTopics && s.isOneRegionsRows(*in)
	}
}

// isOneRegionsRows reports whether an input is a table of another job's rows, each of which comes from only one region's topic.
func (s *Stage) isOneRegionsRows(in Input) bool {
	return in.RegionalRows || (in.Envelope == JobRows && s.Plan.Scope.Regional)
}

// mergesUpserts reports whether an input keeps one current row of all regions' upserts. A temporal join keeps each by its time.
func (s *Stage) mergesUpserts(in Input) bool {
	return in.Envelope == Upsert && HasOwnTimes(&in) && !s.Plan.Scope.Regional && (s.Join() == nil || s.Join().Kind != Lookup)
}
