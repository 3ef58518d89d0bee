package rows

// PagedRecords returns how many decoded records the reader holds of both states, after Changes.
func (r *OverReader) PagedRecords() int { return r.in.Buffered() + r.past.in.Buffered() }
