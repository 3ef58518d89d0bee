package workflow

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/raft/replica"
)

// damaged is a replica that counts how often it is rebuilt.
type damaged struct {
	damage  *replica.Damage
	rebuilt int
}

func (d *damaged) Damage() *replica.Damage { return d.damage }

func (d *damaged) Shard() keyspace.ShardID { return 1 }

func (d *damaged) StepDown() {}

func (d *damaged) AwaitReady(context.Context) error { return nil }

func (d *damaged) Rebuild() error {
	d.rebuilt++
	return nil
}

// A replica is dropped only while another node says that it leads the shard: else there would be nobody to take it from.
func TestAReplicaIsRebuiltFromALeader(t *testing.T) {
	for name, x := range map[string]struct {
		led     time.Duration // after which another node leads
		whole   bool          // it is not damaged
		force   bool
		rebuilt int
	}{
		"damaged":                 {led: time.Second, rebuilt: 1},
		"nobody leads":            {led: time.Hour},
		"whole":                   {whole: true},
		"whole, and asked for so": {whole: true, force: true, rebuilt: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, d, began := newWorld(t), &damaged{}, time.Now()
				if !x.whole {
					d.damage = &replica.Damage{}
				}
				w.led = func() bool { return time.Since(began) >= x.led }
				code := codes.OK
				if x.rebuilt == 0 {
					code = codes.FailedPrecondition
				}
				if err := w.Rebuild(t.Context(), d, x.force); status.Code(err) != code || d.rebuilt != x.rebuilt {
					t.Errorf("rebuilt %d times: %v", d.rebuilt, err)
				}
			})
		})
	}
}
