package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// Tables returns the names of the log store's tables and their folder, for the scrubber. They may be deleted at any time.
func (s *LogStore) Tables() (dir string, names []string, err error) {
	if err := s.watchdog.err(); err != nil {
		return "", nil, err
	}
	levels, err := dbOf(s).SSTables()
	if err != nil {
		return "", nil, fmt.Errorf("list the SSTables of the Raft log store: %w", err)
	}
	for _, level := range levels {
		for _, t := range level {
			names = append(names, fmt.Sprintf("%06d.sst", uint64(t.BackingSSTNum)))
		}
	}
	return s.dir, names, nil
}

// VerifySegments reads the entries that may have data in segments, and calls pace with the size of each. Damage ends the process.
func (s *LogStore) VerifySegments(ctx context.Context, pace func(context.Context, int) error) error {
	for _, l := range s.logs() {
		for _, x := range l.segments.all() {
			for index := x.first; index <= x.last; index++ {
				var entry raft.Log
				if _, err := l.getStored(index, &entry, true); err != nil && !errors.Is(err, raft.ErrLogNotFound) {
					return err
				}
				if err := pace(ctx, len(entry.Data)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// Damaged ends the process for damage that somebody else has found in the log store's files.
func (s *LogStore) Damaged(err error) { s.watchdog.fail(fmt.Errorf("%w: %w", ErrLogDamaged, err)) }
