package flush

// Memory is a worker's memory for batches, as one task sees it. Half of it is divided equally among the tasks. The other half is common:
// whoever needs more than its share takes it from there. So a task that is stuck stops only those that are above their shares.
type Memory struct {
	Limit int64 // bytes
	Tasks int64 // that run
	Used  int64 // by all of them
	Over  int64 // the part of Used that tasks hold above their shares
}

// Share returns the bytes that each task can count on.
func (m Memory) Share() int64 { return max(m.Limit/2/max(m.Tasks, 1), 1) }

// Full reports whether a task that holds so many bytes has to stop reading.
func (m Memory) Full(held int64) bool {
	return held >= m.Share() && m.Over >= m.Limit/2
}

// Tight reports whether a task should flush its larger batches, so that it need not stop reading. ready is the part of held that it can
// flush now.
func (m Memory) Tight(held, ready int64) bool {
	return m.Full(held) || m.Used >= m.Limit/2 && ready >= m.Share()/2
}
