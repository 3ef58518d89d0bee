package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/sinks"
)

// Residency names the topics whose records must stay in the region. A name that ends with * stands for all that begin so.
type Residency struct {
	Topics []string `yaml:"topics,omitempty"`
	Except []string `yaml:"except,omitempty"`
}

// Keeps reports whether a topic must stay.
func (r Residency) Keeps(topic string) bool {
	matches := func(pattern string) bool {
		prefix, open := strings.CutSuffix(pattern, "*")
		return topic == pattern || (open && strings.HasPrefix(topic, prefix))
	}
	if topic == sinks.RejectedTopic { // it gets records of those that stay
		return len(r.Topics) > 0
	}
	return slices.ContainsFunc(r.Topics, matches) && !slices.ContainsFunc(r.Except, matches)
}

func (k *checker) residency(r Residency) {
	k.refuse(len(r.Topics) == 0 && len(r.Except) > 0, "residency.except", "residency.topics as well", "is set, but no topic is restricted to the region")
	k.patterns("residency.topics", r.Topics)
	k.patterns("residency.except", r.Except)
}

func (k *checker) patterns(path string, patterns []string) {
	const most, longest = 1000, 249
	k.refuse(len(patterns) > most, path, fmt.Sprintf("at most %d", most), "has %d entries", len(patterns))
	for i, p := range patterns {
		wrong := p != "*" && !isName(strings.TrimSuffix(p, "*"), longest)
		k.refuse(wrong, fmt.Sprintf("%s[%d]", path, i), "a topic's name, or a prefix followed by *", "is %q", p)
	}
}
