// Package replicaset keeps the replicas on a node. It opens and deletes them as the placement table says, and transfers their
// leaderships when the node stops.
package replicaset

import (
	"errors"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/node/admission"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
)

// Options says whose replicas a Set keeps.
type Options struct {
	Config    config.Config
	Local     *router.Local
	Host      *group.Host
	Admission *admission.Node
	Logger    hclog.Logger
	// Open starts a replica and puts it into Local. It founds the replica's group where first is not nil.
	Open func(shard int, first []group.Seat) error
	// Attach registers the tasks of a replica that Reconcile has opened. Detach forgets one that is being deleted.
	Attach func(*replica.Replica)
	Detach func(keyspace.ShardID)
}

// Set is the replicas on a node.
type Set struct {
	o     Options
	drops sync.WaitGroup // replicas that are being deleted
}

// New returns a Set that has opened no replica yet.
func New(o Options) *Set { return &Set{o: o} }

// Open starts the replicas that the node holds at its start. After an error some may be open.
func (s *Set) Open() error {
	if err := s.finishDrops(); err != nil {
		return err
	}
	return s.o.Admission.OpenReplicas(s.o.Host, s.o.Open)
}

// Close closes all replicas. Reconcile must have returned.
func (s *Set) Close() error {
	s.drops.Wait()
	return errors.Join(lists.Concurrently(s.o.Local.All(), (*replica.Replica).Close)...)
}
