package rows

// PagedRecords returns how many decoded records the reader of a plan.Over holds of both states, after Changes.
func (r *JoinReader) PagedRecords() (n int) {
	for i := range r.lanes {
		n += len(r.lanes[i].pages[0].records) + len(r.over.past.lanes[i].pages[0].records)
	}
	return n
}
