package workflow

import (
	"context"
	"encoding/binary"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Operators find the versions of jobs and tables that a fork has set aside among the lost writes of shard 0, and settle them alike.

// CatalogOperation is the operation of such a conflict in the API.
const CatalogOperation = "catalog"

// VersionConflictID returns what operators call the version that ends with a catalog entry.
func VersionConflictID(id crdt.GenerationID) ConflictID {
	return ConflictID{EntryID: election.EntryID{Epoch: election.Epoch(catalog.EpochOf(id)), Position: election.Position(binary.BigEndian.Uint64(id[8:]))}}
}

// versionOf returns the id of the catalog entry that a conflict's id names.
func (w *Runner) versionOf(id ConflictID) (crdt.GenerationID, bool) {
	reg := w.catalog()
	for _, e := range reg.After(0) {
		if _, conflicts := reg.Conflict(e.ID()); VersionConflictID(e.ID()) == id && (conflicts || catalog.Drawn(e.ID())) {
			return e.ID(), true
		}
	}
	return crdt.GenerationID{}, false
}

func (w *Runner) isOfCatalog(id ConflictID) bool {
	_, ok := w.versionOf(id)
	return ok
}

func (w *Runner) discardVersion(ctx context.Context, id ConflictID, reason string) (*watershedv1.DiscardConflictResponse, error) {
	version, _ := w.versionOf(id)
	_, done, missing, err := w.settle(ctx, id, &catalog.SettleConflict{ID: version, Discard: true, Reason: reason})
	return &watershedv1.DiscardConflictResponse{Regions: done, Missing: missing}, err
}

func (w *Runner) chooseVersion(ctx context.Context, id ConflictID) (*watershedv1.ReplayConflictResponse, error) {
	version, _ := w.versionOf(id)
	again, _, _, err := w.settle(ctx, id, &catalog.SettleConflict{ID: version})
	owner, _ := w.Router.State(0).Owner()
	return &watershedv1.ReplayConflictResponse{Applied: true, Again: again, Verdict: "applied", Owner: string(owner)}, err
}

// settle submits a command, and waits for the regions as AwaitEntry does. again says that it had been entered before.
func (w *Runner) settle(ctx context.Context, id ConflictID, c *catalog.SettleConflict) (again bool, done, missing []string, _ error) {
	result, err := w.Submit(ctx, c)
	switch {
	case err != nil:
		return false, nil, nil, err
	case result.Code == shard.Duplicate:
		return true, nil, nil, nil
	case result.Code != shard.Applied:
		return false, nil, nil, status.Errorf(codes.FailedPrecondition, "conflict %v: %s", id, result.Reason)
	}
	done, missing = w.AwaitEntry(ctx, func(r *catalog.Catalog) uint64 { return r.PositionOf(result.Generation) })
	return false, done, missing, nil
}
