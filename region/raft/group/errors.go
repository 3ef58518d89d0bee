package group

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

var (
	// ErrNotLeader matches every *NotLeaderError: this node doesn't lead the group, and nothing was proposed.
	ErrNotLeader = errors.New("this node is not the leader of the shard's Raft group")
	// ErrUnavailable says that the group gave no answer within the bound, for lack of a leader or a majority. Alone it
	// means that the command will not apply; together with ErrIndefinite it may.
	ErrUnavailable = errors.New("the Raft group is unavailable")
	// ErrIndefinite says that the command may or may not be applied. Only its effects can tell.
	ErrIndefinite = errors.New("outcome unknown: the write or change may or may not take effect, so check for it before you repeat it")
	// ErrStopped says that the group was stopped here. A command that was in progress has ErrIndefinite too.
	ErrStopped = errors.New("the Raft group has stopped")
	// ErrTooLarge says that a command is larger than Config.MaxCommand. Nothing was proposed.
	ErrTooLarge = errors.New("the write or job is too large for one Raft log entry, and was not applied")

	// ErrLocked says that another process has the node's folder open.
	ErrLocked = errors.New("the Raft directory is in use by another process")
	// ErrReadOnly says that the node's folder can't be written to.
	ErrReadOnly = errors.New("the Raft directory is not writable")
	// ErrPortInUse says that something else listens on the node's Raft address.
	ErrPortInUse = errors.New("the Raft address is in use by another process")

	// ErrStateBehind says that a machine lacks commands that its log no longer holds and no snapshot covers: its store was lost or
	// replaced. ErrStateAhead says that a machine holds commands that the log never saw: the log was lost or replaced.
	ErrStateBehind = errors.New("the shard's state is older than the start of its Raft log, because the state's files were lost or replaced. Run `watershed shard rebuild` to copy the replica from another node")
	// ErrStateAhead is explained with ErrStateBehind.
	ErrStateAhead = errors.New("the shard's state is ahead of its Raft log: the log was lost or replaced, so this replica can't start. If every shard has a majority without this node, move its data directory away, and follow \"A node lost its disk\" in the runbook")

	// ErrLogDamaged says that the node's Raft log, which all its groups share, is not what was written: the node may have
	// forgotten what it acknowledged, and must not vote under its name any more.
	ErrLogDamaged = store.ErrLogDamaged

	// ErrAlone says that a group with one member has nobody to be rebuilt from.
	ErrAlone = errors.New("the Raft group has one member, so the region has no other node to rebuild the replica from. If the replica is damaged, restore the region from a checkpoint, which can lose recent writes: see docs/operations/restore.md")

	// ErrStalled says that a call of the node's stores took longer than Config.StoreTimeout: all later calls fail too. Together with
	// ErrUnavailable it says that a call has taken longer than Config.StallTimeout: until it returns, nothing is proposed or read.
	ErrStalled = store.ErrStalled
	// ErrNewer marks what a newer build has written or said: the message says both versions.
	ErrNewer = codec.ErrNewer
	// ErrCorrupt marks stored bytes that can't be what was written.
	ErrCorrupt = codec.ErrCorrupt
)

// NotLeaderError says that another node leads the group, and which one as far as this node knows. Nothing was proposed,
// so the command may be sent to the leader. It is ErrNotLeader.
type NotLeaderError struct {
	Leader Member // zero if no leader is known
}

// Error names the leader.
func (e *NotLeaderError) Error() string {
	if e.Leader.ID == "" {
		return "not the leader, and none is known"
	}
	return fmt.Sprintf("not the leader: that is %s at %s", e.Leader.ID, e.Leader.Address)
}

// Is makes the error match ErrNotLeader.
func (e *NotLeaderError) Is(target error) bool { return target == ErrNotLeader }

// proposeError classifies Raft's error for a command that was handed to it.
func (g *Group) proposeError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader):
		return &NotLeaderError{Leader: g.Leader()}
	case errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return fmt.Errorf("%w: %w", ErrUnavailable, errTransferring)
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return fmt.Errorf("%w: %w", ErrUnavailable, ErrIndefinite)
	case errors.Is(err, raft.ErrRaftShutdown):
		return fmt.Errorf("%w: %w", ErrStopped, ErrIndefinite)
	default: // leadership lost, or a failed store: the entry may be in some logs
		return fmt.Errorf("%w: %w", ErrIndefinite, err)
	}
}

// readError classifies Raft's error from a barrier or a leadership check, neither of which changes anything.
func (g *Group) readError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipLost):
		return &NotLeaderError{Leader: g.Leader()}
	case errors.Is(err, raft.ErrRaftShutdown), errors.Is(err, ErrStopped):
		return ErrStopped
	default:
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
}
