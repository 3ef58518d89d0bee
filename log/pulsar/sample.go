package pulsar

// minSample is the least number of messages that a sample's bytes are divided by, so that one large message at the beginning does not
// stand for a whole queue.
const minSample = 100

// sample sums up the messages that a stream has taken. Older ones fade, so that it describes about the last readAhead of them.
type sample struct{ messages, indexes, bytes float64 }

// add notes a message that has moved its stream by some of the broker's indexes. A message usually has one, but the batch of a
// transaction shares one, and a chunked message has several.
func (s *sample) add(m *message, indexes int64) {
	const kept = 1 - 1.0/readAhead
	s.messages = s.messages*kept + 1
	s.indexes = s.indexes*kept + float64(indexes)
	s.bytes = s.bytes*kept + float64(len(m.Key)+len(m.Value)+overhead)
}

// bytesIn estimates the size of the messages in the next indexes, as far as a reader asks for them.
func (s *sample) bytesIn(indexes int64) int {
	messages := min(float64(max(indexes, 0))*s.messages/max(s.indexes, 1), readAhead)
	return int(messages * s.bytes / max(s.messages, minSample))
}
