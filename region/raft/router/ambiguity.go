package router

import (
	"errors"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/region/raft/group"
)

// Ambiguity tracks, over the tries of one command, whether any of them may still be applied. A later refusal, by a busy node or
// by a region that no longer owns the shard, says nothing about earlier tries. The zero Ambiguity is ready. It is not safe for
// concurrent use.
type Ambiguity struct{ may bool }

// Record records the result of a try, and returns it.
func (d *Ambiguity) Record(err error) error {
	d.may = d.may || mayApply(err)
	return err
}

// Outcome returns the outcome of all tries, given the last one's error. If that is not nil and any try may have applied, the result is also
// group.ErrIndefinite.
func (d *Ambiguity) Outcome(err error) error {
	if err == nil || !d.may || errors.Is(err, group.ErrIndefinite) {
		return err
	}
	return fmt.Errorf("%w: %w", group.ErrIndefinite, err)
}

// mayApply reports whether a try that failed may have applied, as far as its error tells.
func mayApply(err error) bool {
	if err == nil || errors.Is(err, group.ErrIndefinite) {
		return err != nil
	}
	s, ok := status.FromError(err)
	if !ok {
		return false // an error of this node, which would say so
	}
	if s.Code() == codes.Internal || s.Code() == codes.Unknown {
		return true
	}
	return errors.Is(fromStatus(err, func(string) group.Member { return group.Member{} }), group.ErrIndefinite)
}
