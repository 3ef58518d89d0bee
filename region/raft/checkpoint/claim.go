package checkpoint

import (
	"context"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/internal/objects"
)

// ErrForeign says that a prefix holds something that is not this region's.
var ErrForeign = errors.New("the checkpoints under this prefix don't belong to this region")

// claimPrefix checks that the prefix belongs to the deployment, and claims it if it belongs to nobody yet.
func claimPrefix(ctx context.Context, store objects.Store, s *Scope) error {
	want := identity{FormatVersion, s.Deployment, s.Shards}
	body, _, err := store.Get(ctx, identityKey, maxSmall)
	if errors.Is(err, objects.ErrNotFound) {
		if err := objects.CheckConditions(ctx, store, conditionsPrefix); err != nil {
			return err
		}
		if _, err = store.Create(ctx, identityKey, encode(want)); !errors.Is(err, objects.ErrExists) {
			return err
		}
		body, _, err = store.Get(ctx, identityKey, maxSmall)
	}
	if err != nil {
		return err
	}
	return checkPrefix(body, s)
}

// TryPrefix returns why a region could not keep its checkpoints in a store. It claims nothing.
func TryPrefix(ctx context.Context, store objects.Store, s Scope) error {
	body, _, err := store.Get(ctx, identityKey, maxSmall)
	if err == nil {
		err = checkPrefix(body, &s)
	}
	if err != nil && !errors.Is(err, objects.ErrNotFound) {
		return err
	}
	return objects.CheckConditions(ctx, store, conditionsPrefix)
}

func checkPrefix(body []byte, s *Scope) error {
	var have identity
	if err := decode(body, &have); err != nil {
		return fmt.Errorf("%s %w", identityKey, err)
	}
	switch {
	case have.Deployment != s.Deployment:
		return fmt.Errorf("%w: the checkpoints belong to deployment %.64s, and this deployment is %s; use another prefix", ErrForeign, have.Deployment, s.Deployment)
	case have.Shards != s.Shards:
		return fmt.Errorf("%w: the checkpoints have %d shards, and this deployment has %d; use another prefix in `checkpoints.url`", ErrForeign, have.Shards, s.Shards)
	}
	return nil
}

// readRegion returns which incarnation of the region writes, or nil if none has written yet.
func readRegion(ctx context.Context, store objects.Store, region string) (*regionIdentity, objects.Tag, error) {
	key := keyLayout(region).identity()
	body, tag, err := store.Get(ctx, key, maxSmall)
	if errors.Is(err, objects.ErrNotFound) {
		return nil, "", nil
	}
	if err != nil {
		return nil, "", err
	}
	have := new(regionIdentity)
	if err := decode(body, have); err != nil {
		return nil, "", fmt.Errorf("%s %w", key, err)
	}
	return have, tag, nil
}

// LastWriter returns the member number under which a region last wrote checkpoints, 0 if it has written none.
func LastWriter(ctx context.Context, store objects.Store, region string) (member uint16, err error) {
	have, _, err := readRegion(ctx, store, region)
	if have == nil {
		return 0, err
	}
	return have.Member, nil
}

// claim makes this incarnation of the region the only one that writes below the prefix, and returns its lineage. It succeeds
// if no other incarnation has written there, or if this one was restored from what the other one wrote. vouch asks the
// region's other nodes whether they belong to a lineage.
func claim(ctx context.Context, store objects.Store, s *Scope, own *Lineage, vouch func(lineage string) bool) (string, error) {
	if err := claimPrefix(ctx, store, s); err != nil {
		return "", err
	}
	have, tag, err := readRegion(ctx, store, s.Region)
	if err != nil {
		return "", err
	}
	want := regionIdentity{Version: FormatVersion, Region: s.Region, Member: s.Member}
	key := keyLayout(s.Region).identity()
	if have == nil {
		want.Lineage, err = own.begin()
		if err != nil {
			return "", err
		}
		_, err = store.Create(ctx, key, encode(want))
		return want.Lineage, err
	}
	if have.Member > s.Member {
		return "", fmt.Errorf("%w: this node is left over from before the region was restored, so stop it. The restored region has `member: %d`, and this node still has `member: %d`", ErrDeposed, have.Member, s.Member)
	}
	id := own.ID()
	if id == "" && have.Member == s.Member && vouch(have.Lineage) {
		if err := own.Adopt(have.Lineage); err != nil {
			return "", err
		}
		id = have.Lineage
	}
	if id != have.Lineage {
		return "", fmt.Errorf("%w: if region %s was wiped and started again, restore it from these checkpoints. "+
			"If they belong to another deployment of this name, set another prefix in `checkpoints.url`", ErrForeign, s.Region)
	}
	if have.Member == s.Member {
		return id, nil
	}
	want.Lineage = id
	_, err = store.Replace(ctx, key, encode(want), tag)
	return id, err
}
