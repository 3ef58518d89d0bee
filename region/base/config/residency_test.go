package config

import (
	"testing"

	"github.com/watershed-db/watershed/internal/sinks"
)

func TestTheDeadLetterTopicStaysIfAnyTopicDoes(t *testing.T) {
	if r := (Residency{Topics: []string{"orders"}, Except: []string{"watershed-*"}}); !r.Keeps(sinks.RejectedTopic) {
		t.Error("the skipped records of a topic that stays may leave")
	}
	if (Residency{}).Keeps(sinks.RejectedTopic) {
		t.Error("it stays without any rule")
	}
}
