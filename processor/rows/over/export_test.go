package over

// PagedRecords returns how many decoded records the reader holds of both states, after Changes.
func (r *Reader) PagedRecords() int { return r.in.Buffered() + r.past.in.Buffered() }
