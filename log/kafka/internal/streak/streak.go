// Package streak tells when an error that Kafka calls retriable has lasted too long to be retried in silence.
package streak

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// damagePatience is for damaged logs and disks. patience is for all else, and outlasts an election.
	damagePatience, patience = 5 * time.Second, 30 * time.Second
	// maxGap is the longest time between two errors of one streak.
	maxGap = 15 * time.Second
)

// Streak is the errors with which brokers have answered the reads of one partition. Set it to zero after a read that succeeds.
type Streak struct{ first, last time.Time }

// Add notes the error of a read. It returns what to tell the reader, or nil while it is worth another try. An error that is no
// broker's answer does not count: a cluster that is away is reported once, and not for each partition.
func (s *Streak) Add(err error, now time.Time) error {
	answer, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return nil
	}
	if now.Sub(s.last) > maxGap {
		s.first = now
	}
	s.last = now
	limit := patience
	if answer == kerr.CorruptMessage || answer == kerr.KafkaStorageError {
		limit = damagePatience
	}
	if now.Sub(s.first) < limit {
		return nil
	}
	return fmt.Errorf("every fetch has failed for %s: %w", limit, err)
}
