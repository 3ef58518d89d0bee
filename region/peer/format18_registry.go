package peer

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/shard"
)

// Before format.Catalog, the streams of shard 0 carry the registry. That ends when it is not Copied any more.

// lastCopied returns what a puller says of its registry. A region that takes no more entries names one that wins over any other.
func lastCopied(r *registry.Registry) (epoch, position uint64) {
	if !r.Copied() {
		return math.MaxUint64, r.Position()
	}
	return r.Last()
}

// maxParted bounds how much of a diverged registry is buffered until it is clear which of the two wins. It fits into one
// command.
const maxParted = 12 << 20

// takeRegistry proposes registry entries, on shard 0. Of those that both regions have it includes only the last, which shows that the two
// registries are equal up to there.
func (s *session) takeRegistry(ctx context.Context, list [][]byte) error {
	if len(list) == 0 || s.replica.Config().Shard != 0 || s.low > 0 || !s.replica.State().Registry().Copied() {
		return nil
	}
	inForce := s.replica.State().Format
	for _, b := range list {
		e, err := registry.DecodeEntry(b)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrProtocol, err)
		}
		if inForce < format.Tags { // the job is called as it was before, in this region's Kafka
			e.Tag = registry.Tag{}
		}
		if n := len(s.registry); n > 0 && e.Position != s.registry[n-1].Position+1 { // the peer begins afresh
			s.registry = nil
		}
		s.registry = append(s.registry, e)
	}
	r := s.replica.State().Registry()
	for len(s.registry) > 1 && r.Holds(s.registry[1].Epoch, s.registry[1].Position) {
		s.registry = s.registry[1:]
	}
	fresh := s.registry
	if r.Holds(fresh[0].Epoch, fresh[0].Position) {
		fresh = fresh[1:]
	}
	epoch, position := r.Last()
	switch {
	case len(fresh) == 0: // another stream has brought it
		return nil
	case inForce >= format.Catalog && fresh[0].Position <= position: // the two are merged when the peer has that format too
		s.registry = nil
		return nil
	case fresh[0].Position > position || fresh[len(fresh)-1].Epoch > epoch:
	case sizeOf(fresh) > maxParted:
		err := fmt.Errorf("this region's catalog of jobs and tables has diverged from that of region %s by more than %d bytes, which is too much to reconcile automatically. Catalog changes from that region are not applied, and no command merges the two catalogs: report this as a bug", s.peer.Region, maxParted)
		if s.warned.Due("registry") {
			s.logger.Error("the registry of a region is not taken", "error", err)
		}
		return err
	default: // diverged; the entry that shows that the peer's registry wins is still to come
		return nil
	}
	if st := s.replica.State(); st.Owns() {
		if e, ok := r.Overruling(s.registry, s.replica.Config().Self, uint64(st.Epoch())); ok {
			return s.overrule(ctx, e)
		}
	}
	for _, e := range r.Diverging(s.registry) {
		s.logger.Warn("an entry of the registry is taken back: the region that owns it has lacked it; apply it again",
			"name", e.Name, "what", e.Op, "epoch", e.Epoch, "position", e.Position)
	}
	res, err := s.replica.Propose(ctx, &shard.RegistryCopy{Entries: s.registry})
	switch {
	case errors.Is(err, shard.ErrInvalid) && inForce < shard.Format: // records continue meanwhile
		s.logger.Warn("the registry of a region is not taken before a later format is in force here", "format", inForce, "error", err)
		s.low = inForce
		return nil
	case err != nil:
		return err
	case res.Code == shard.Refused: // another stream was ahead, or behind: ask again
		return fmt.Errorf("registry: %s", res.Reason)
	}
	s.registry = s.registry[len(s.registry)-1:]
	return nil
}

// overrule adds an entry from Registry.Overruling.
func (s *session) overrule(ctx context.Context, e registry.Entry) error {
	s.logger.Warn("the registry has parted from the peer's, since a region ran on an old copy of its disks: this one stands, " +
		"and the peer logs the entries that it takes back")
	res, err := s.replica.Propose(ctx, &shard.RegistryCopy{Entries: []registry.Entry{e}})
	if err == nil && res.Code == shard.Refused { // another entry has taken the position: ask again
		return fmt.Errorf("registry: %s", res.Reason)
	}
	return err
}

func sizeOf(list []registry.Entry) (n int) {
	for _, e := range list {
		n += len(e.File) + len(e.Name) + 256
	}
	return n
}

// nextEntries returns the first entries of a list that go into one message. It never ends within a batch, or a takeover could leave
// half of its jobs.
func nextEntries(list []registry.Entry) []registry.Entry {
	for taken, size := 0, 0; taken < len(list); {
		end := min(taken+1+list[taken].Followers(), len(list))
		size += sizeOf(list[taken:end])
		if size > maxRegistry && taken > 0 {
			return list[:taken]
		}
		taken = end
	}
	return list
}

// registryPlace names an entry of the registry.
type registryPlace struct{ epoch, position uint64 }

// entriesOfRegistry returns the next registry entries to send, on shard 0. If the puller's last entry is not in this
// region's registry, the two have diverged or this one is behind. If this one wins, all of it is sent.
func (f *pullStream) entriesOfRegistry() (list [][]byte) {
	r := f.shard.o.Replica.State().Registry()
	if !r.Copied() {
		return nil
	}
	if !r.Holds(f.registry.epoch, f.registry.position) {
		if epoch, _ := r.Last(); epoch <= f.registry.epoch {
			return nil
		}
		f.registry = registryPlace{}
	}
	for _, e := range nextEntries(r.After(f.registry.position)) {
		list = append(list, e.AppendTo(nil))
		f.registry = registryPlace{e.Epoch, e.Position}
	}
	return list
}
