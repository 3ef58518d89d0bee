package keyspace

// After maxFailures in a row, a reader tries steps only for one key in retryEvery. That is a prime, as sampleSeeks is.
const maxFailures, retryEvery = 4, 13

// Stride tells a reader of ascending keys whether to try steps before it seeks. Steps are cheaper between close keys. Between scattered
// ones they merge slots that nobody wants, and make the next seek start over in each file. The zero value expects close keys.
type Stride struct{ seeks int }

// Steps reports whether steps are worth trying for the next key.
func (s *Stride) Steps() bool { return s.seeks < maxFailures || s.seeks%retryEvery == 0 }

// Reached notes that steps have reached a key.
func (s *Stride) Reached() { s.seeks = 0 }

// Sought notes that a key has taken a seek.
func (s *Stride) Sought() { s.seeks++ }
