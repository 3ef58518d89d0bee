package sinks

import "strings"

// RejectedTopic is the dead-letter topic that all jobs of a region share. It may hold records of any topic, so whoever reads it must be
// allowed to read all.
const RejectedTopic = "watershed-rejected"

// IsRejectedTopic reports whether a topic is the RejectedTopic, or a mirror's copy of it.
func IsRejectedTopic(topic string) bool {
	return topic == RejectedTopic || strings.HasSuffix(topic, "."+RejectedTopic)
}
