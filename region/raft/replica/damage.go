package replica

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/durable"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// ErrDamaged is the error of a replica that is out of service, because its data is corrupt or differs from the other
// replicas'. It answers nothing, leads nothing and doesn't vote until it is rebuilt. The others continue.
var ErrDamaged = errors.New("replica is damaged and must be rebuilt with `watershed shard rebuild`")

// Damage says why a replica is out.
type Damage struct {
	Version int       `json:"version"`
	Time    time.Time `json:"time"`
	File    string    `json:"file"` // where it was found; the store's directory where no file is known
	What    string    `json:"what"`
}

// damageFile marks the store of a replica that is out, so it stays out across restarts until it is rebuilt.
const (
	damageFile    = "DAMAGED"
	damageVersion = 1
	maxDamage     = 64 << 10 // of the file, in bytes
)

// isDamage reports whether an error concerns only one replica's data.
func isDamage(err error) bool {
	switch {
	case errors.Is(err, group.ErrLogDamaged): // of the whole node
		return false
	case errors.Is(err, catalog.ErrNewer), errors.Is(err, group.ErrNewer): // the build is too old; the stored data is intact
		return false
	}
	return keyspace.IsDamage(err) || errors.Is(err, catalog.ErrState) || errors.Is(err, shard.ErrDiverged) ||
		errors.Is(err, group.ErrCorrupt) || errors.Is(err, group.ErrStateBehind)
}

func newDamage(dir string, err error) *Damage {
	d := &Damage{Version: damageVersion, Time: time.Now().UTC(), File: dir, What: err.Error()}
	if at, ok := errors.AsType[*keyspace.DamageError](err); ok {
		d.File = at.File
	}
	return d
}

// MarkedDamaged reports whether the replica whose store is in dir would be out from its start.
func MarkedDamaged(dir string) (bool, error) {
	d, err := readDamage(dir)
	return d != nil, err
}

// readDamage returns the content of the damage file in a store's directory, or nil if there is none. An unreadable file
// also counts as damage.
func readDamage(dir string) (*Damage, error) {
	path := filepath.Join(dir, damageFile)
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	d := &Damage{Time: info.ModTime().UTC(), File: path, What: "marked as damaged; the mark itself can't be read"}
	if b, err := os.ReadFile(path); err == nil && len(b) <= maxDamage {
		var read Damage
		if json.Unmarshal(b, &read) == nil && read.Version == damageVersion {
			d = &read
		}
	}
	return d, nil
}

func writeDamage(dir string, d *Damage) error {
	b, err := json.Marshal(d)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := durable.Write(filepath.Join(dir, damageFile), append(b, '\n'), 0o644); err != nil {
		return err
	}
	return durable.SyncFolder(dir)
}

// Damage says why the replica is out, or returns nil if it is healthy.
func (r *Replica) Damage() *Damage { return r.damage.Load() }

// Damages returns how often this replica was found damaged since it was opened.
func (r *Replica) Damages() uint64 { return r.damages.Load() }

// checkHealthy fails if the replica is out.
func (r *Replica) checkHealthy() error {
	if d := r.damage.Load(); d != nil {
		return fmt.Errorf("shard %d: %w: %s", r.id, ErrDamaged, d.What)
	}
	return nil
}

// Verify checks the replica's files against their checksums at the rate that pace allows; see keyspace.Store.Verify. Damage
// takes the replica out, and is returned.
func (r *Replica) Verify(ctx context.Context, pace func(ctx context.Context, bytes int) error) error {
	if err := r.checkHealthy(); err != nil {
		return err
	}
	l := r.instance.Load()
	if err := l.machine.Verify(ctx, pace); err != nil || l.group == nil {
		return err
	}
	err := verifySnapshot(ctx, l.group, pace)
	if err != nil && isDamage(err) {
		r.fail(l, err)
	}
	return err
}

// verifySnapshot is Verify for the newest snapshot, which is sent to other replicas and which replaces the truncated log.
func verifySnapshot(ctx context.Context, g *group.Group, pace func(ctx context.Context, bytes int) error) error {
	dir, err := g.NewestSnapshot()
	if err != nil || dir == "" {
		return err
	}
	var tables []string
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && filepath.Ext(path) == ".sst" {
			tables = append(tables, strings.TrimPrefix(path, dir))
		}
		return err
	})
	switch {
	case errors.Is(err, fs.ErrNotExist): // there is a newer one
		return nil
	case err != nil:
		return fmt.Errorf("read snapshot: %w", err)
	}
	return keyspace.VerifyTables(ctx, vfs.Default, dir, tables, pace)
}

// ChainAt returns the hash chain of this replica's state at an index, once it is applied. ok is false if that was too long
// ago.
func (r *Replica) ChainAt(ctx context.Context, index uint64) (chain crdt.Hash, ok bool, err error) {
	if err := r.WaitApplied(ctx, index); err != nil {
		return chain, false, err
	}
	chain, ok = r.instance.Load().machine.ChainAt(index)
	return chain, ok, nil
}

// Quarantine takes the replica out for damage that the caller has found.
func (r *Replica) Quarantine(reason error) { r.fail(r.instance.Load(), reason) }

// fail handles an error that ends the replica's current instance: damage takes the replica out, anything else ends the process.
// Any goroutine may call it, with locks held.
func (r *Replica) fail(l *instance, err error) {
	if !isDamage(err) {
		r.o.Fatal(err)
		return
	}
	if l != nil && l.ended.Load() {
		return // an error from a closed store says nothing about its successor
	}
	d := newDamage(r.o.Dir, err)
	if !r.damage.CompareAndSwap(nil, d) {
		return
	}
	r.damages.Add(1)
	go r.quarantine(l, d)
}

// logDamage logs one line saying that the replica is out.
func (r *Replica) logDamage(d *Damage) {
	if r.damage.CompareAndSwap(nil, d) {
		r.damages.Add(1)
	}
	r.logger.Error("the replica is damaged and out: rebuild it with `watershed shard rebuild`", "file", d.File, "what", d.What,
		"found", d.Time.Format(time.RFC3339))
}

// recordDamage writes damage to the disk and the log, unless a rebuild has come first: its healthy store must not be marked.
func (r *Replica) recordDamage(d *Damage) {
	r.renewing.Lock()
	defer r.renewing.Unlock()
	if r.damage.Load() != d {
		return
	}
	if err := writeDamage(r.o.Dir, d); err != nil {
		r.logger.Warn("could not record that the replica is damaged", "error", err)
	}
	r.logDamage(d)
}

// quarantine ends an instance: the group continues without this replica.
func (r *Replica) quarantine(l *instance, d *Damage) {
	r.recordDamage(d)
	select {
	case <-l.begun:
	case <-r.quit:
		return
	}
	r.renewing.Lock()
	defer r.renewing.Unlock()
	if clock.Closed(r.quit) || l.ended.Load() { // Close stops it, or it is stopped
		return
	}
	if err := l.stop(); err != nil {
		r.logger.Warn("the damaged replica's group did not stop cleanly", "error", err)
	}
	r.lead(group.Leadership{})
	r.watchers.notify(shard.Change{Restored: true}) // so that they notice
	l.machine.Wake()
}
