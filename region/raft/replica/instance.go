package replica

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
)

// instance is a machine and its group, from one rebuild of the replica to the next. It does not change once begun.
type instance struct {
	machine *shard.Machine
	group   *group.Group  // nil if the store could not be opened: the machine is an empty one in memory then
	begun   chan struct{} // closed when both are there, or never will be
	ended   atomic.Bool
}

// stop leaves the group.
func (l *instance) stop() error {
	l.ended.Store(true)
	if l.group == nil {
		return nil
	}
	return l.group.Stop()
}

// machine is the shard's machine as its group drives it.
type machine struct {
	*shard.Machine
	damaged func(error)
	jobs    *jobCheck
}

var _ group.Compacting = machine{}

// Damaged implements group.Damageable.
func (m machine) Damaged(err error) { m.damaged(err) }

// VerifyTable implements group.Verifiable. Damage takes the replica out.
func (m machine) VerifyTable(path string) error {
	unpaced := func(context.Context, int) error { return nil }
	err := keyspace.VerifyTables(context.Background(), vfs.Default, "", []string{path}, unpaced)
	if keyspace.IsDamage(err) {
		m.damaged(err)
	}
	return err
}

// WasUpgraded implements group.Upgraded. The previous release has run jobs by rules that this build lacks.
func (m machine) WasUpgraded() bool { return m.State().Format == format.Previous }

// start opens the store and joins the group.
func (r *Replica) start() error {
	l := &instance{begun: make(chan struct{})}
	defer close(l.begun)
	fail := func(err error) { r.fail(l, err) }
	store, err := keyspace.Open(keyspace.Options{
		Dir: r.o.Dir, Fatal: fail, Cache: r.o.Cache, Logger: r.logger.Named("store"), TableBytes: r.o.TableBytes,
		FS: r.o.Host.WatchFS(vfs.Default), Merges: r.o.Merges, Tables: r.o.Tables, EraseAfter: r.o.EraseAfter,
	})
	if err != nil {
		l.ended.Store(true)
		return fmt.Errorf("open shard %d: %w", r.id, err)
	}
	l.machine, err = shard.Open(shard.Options{Config: r.o.Shard, Store: store, Fatal: fail, Observe: r.watchers.notify, Memory: r.o.ReadMemory,
		TotalsMemory: r.o.TotalsMemory, ViewMemory: r.o.ViewMemory, SinkMemory: r.o.BufferMemory, Now: time.Now, Meter: r.o.Meter})
	if err != nil {
		l.ended.Store(true)
		return errors.Join(err, store.Close())
	}
	m := machine{l.machine, fail, &jobCheck{check: r.o.CheckJob}}
	switch err = m.jobs.ofState(m.State()); {
	case err != nil:
	case len(r.o.Found) > 0:
		l.group, err = r.o.Host.Found(uint32(r.id), m, r.o.Found)
	case r.o.Await:
		l.group, err = r.o.Host.Await(uint32(r.id), m)
	default:
		l.group, err = r.o.Host.Join(uint32(r.id), m)
	}
	if err != nil {
		l.ended.Store(true)
		return errors.Join(err, l.machine.Close())
	}
	r.instance.Store(l)
	l.group.OnLeader(r.lead)
	return nil
}

// startQuarantined gives a replica that is out an empty in-memory state, so that other code need not check for nil.
func (r *Replica) startQuarantined() error {
	store, err := keyspace.Open(keyspace.Options{Dir: "out", FS: vfs.NewMem(), Fatal: r.o.Fatal})
	if err != nil {
		return fmt.Errorf("open shard %d: %w", r.id, err)
	}
	m, err := shard.Open(shard.Options{Config: r.o.Shard, Store: store, Fatal: r.o.Fatal})
	if err != nil {
		return errors.Join(err, store.Close())
	}
	l := &instance{machine: m, begun: make(chan struct{})}
	close(l.begun)
	r.instance.Store(l)
	return nil
}

// drop removes the store.
func (r *Replica) drop() error { return os.RemoveAll(r.o.Dir) }

// Rebuild drops this node's copy of the shard and fetches it again from the leader. It returns once that has begun; Ready
// reports when it is done. Another node must lead the shard throughout. If Rebuild fails, the replica is out.
func (r *Replica) Rebuild() error {
	r.renewing.Lock()
	defer r.renewing.Unlock()
	was, err := r.renewLocked("it is being rebuilt", func() error { return r.o.Host.Rebuild(uint32(r.id), r.drop) })
	if err == nil {
		r.logger.Info("the replica was dropped and is being fetched from the leader", "because", was.What)
	}
	return err
}

// BeginAs makes a replica that awaits admission, and so holds nothing, start with a different configuration from the one it was
// opened with. If it fails, the replica is out.
func (r *Replica) BeginAs(c shard.Config) error {
	r.renewing.Lock()
	defer r.renewing.Unlock()
	if !r.AwaitsAdmission() {
		return fmt.Errorf("internal error: cannot reconfigure shard %d: its replica already has data", r.id)
	}
	_, err := r.renewLocked("it begins anew", func() error {
		r.o.Shard = c
		return r.drop()
	})
	return err
}

// renewLocked ends an instance of the replica and begins the next one, with drop in between. It returns the damage that had
// taken the replica out.
func (r *Replica) renewLocked(why string, drop func() error) (was *Damage, err error) {
	if clock.Closed(r.quit) {
		return nil, group.ErrStopped
	}
	old := r.instance.Load()
	by := &Damage{Version: damageVersion, Time: time.Now().UTC(), File: r.o.Dir, What: why}
	r.damage.CompareAndSwap(nil, by) // so that reads stop
	err = old.stop()
	r.lead(group.Leadership{})
	if err != nil {
		return nil, fmt.Errorf("rebuild shard %d: %w", r.id, err)
	}
	if err := old.machine.Close(); err != nil && r.damage.Load() == by {
		r.logger.Warn("the store did not close well", "error", err)
	}
	if err := drop(); err != nil {
		return nil, err
	}
	was = r.damage.Swap(nil)
	if err := r.start(); err != nil {
		r.damage.Store(newDamage(r.o.Dir, err))
		return nil, err
	}
	r.watchers.notify(shard.Change{Restored: true})
	old.machine.Wake() // those that wait look at the new one
	return was, nil
}

// AwaitReady returns when the replica is Ready, or fails when ctx ends.
func (r *Replica) AwaitReady(ctx context.Context) error {
	const look = 20 * time.Millisecond
	for !r.Ready() {
		if !clock.Sleep(ctx, look) {
			return fmt.Errorf("the replica of shard %d did not catch up with its leader in time: %w", r.id, context.Cause(ctx))
		}
	}
	return nil
}
