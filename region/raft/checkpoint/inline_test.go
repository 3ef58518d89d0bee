package checkpoint

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/objects"
)

// inline lets manifests contain small files from now on.
func (w *world) inline() {
	w.inlineBytes = maxInline
	for _, u := range w.uploads {
		u.inlineBytes = maxInline
	}
}

// countRequests counts the store's calls from now on, by method.
func (w *world) countRequests() map[string]int {
	var mu sync.Mutex
	counts := map[string]int{}
	w.store.Hook = func(method, _ string) error {
		mu.Lock()
		defer mu.Unlock()
		counts[method]++
		return nil
	}
	return counts
}

// wantRestored fetches a cut, and compares the tables of shard 0.
func (w *world) wantRestored(c *Cut, want map[string]string) {
	w.t.Helper()
	dir := w.t.TempDir()
	if err := Fetch(w.t.Context(), w.store, &Plan{Cut: c}, dir, hclog.NewNullLogger()); err != nil {
		w.t.Fatal(err)
	}
	for name, content := range want {
		if got, err := os.ReadFile(filepath.Join(dir, ShardDir(0), name)); err != nil || string(got) != content {
			w.t.Errorf("%s of checkpoint %d is %.40q, want %.40q: %v", name, c.ID, got, content, err)
		}
	}
}

func TestASmallCheckpointTakesOneWriteForEachChangedShard(t *testing.T) {
	const shards, changed = 8, 3
	w := newWorld(t, new(objects.Memory), shards, "n1")
	w.inline()
	k := w.keeper("n1", Policy{})
	w.writeAll(1)
	must(t, 0, onlyErr(k.round(t.Context(), false)))

	counts := w.countRequests()
	for shard := range changed {
		w.write(shard, 2)
	}
	w.pass(2 * defaultLook)
	must(t, 0, onlyErr(k.round(t.Context(), false)))
	if writes := counts["Create"] + counts["Upload"]; writes != changed+2 { // the cut, and the sweep's clock
		t.Errorf("%d writes: %v", writes, counts)
	}
	if counts["List"] != 2*changed+5 { // two for the cut, and three for the sweep of cuts
		t.Errorf("shards that have not changed are listed: %v", counts)
	}

	clear(counts)
	if must(t, 0, onlyErr(k.round(t.Context(), false))); counts["Create"]+counts["Upload"] > 0 {
		t.Errorf("an idle region writes: %v", counts)
	}
}

func TestCheckpointsWithAndWithoutContainedFilesAreRestored(t *testing.T) {
	w := newWorld(t, new(objects.Memory), 1, "n1")
	k, r := w.keeper("n1", Policy{}), w.replicas["n1"][0]
	r.write(2)
	old, err := k.Savepoint(t.Context(), "old")
	oldTables := must(t, maps.Clone(r.tables), err)

	w.inline()
	r.add("empty", "")
	r.add("large.sst", strings.Repeat("l", maxInline+1))
	for i := range 4 { // each new table displaces the last one from the manifest
		r.write(1)
		r.add(fmt.Sprint(i, ".sst"), strings.Repeat(fmt.Sprint(i), maxInline*2/3))
		w.pass(time.Minute)
		if i == 2 {
			w.pass(2 * testGrace)
			w.start("n1")
		}
		c, err := k.round(t.Context(), false)
		w.wantRestored(must(t, c, err), r.tables)
		w.check()
	}
	w.wantRestored(old, oldTables)
}

func TestNewFilesAreInlinedFirst(t *testing.T) {
	lasted, small := File{SHA256: "lasted", Size: maxInline / 2}, File{SHA256: "small", Size: 1}
	fresh, large := File{SHA256: "fresh", Size: maxInline - 1}, File{SHA256: "large", Size: maxInline + 1}
	base := &Manifest{Inline: map[string][]byte{"lasted": nil, "small": nil}}
	if got := chooseInline([]File{lasted, large, small, fresh}, base, maxInline); !slices.Equal(got, []File{fresh, small}) {
		t.Error(got)
	}
}

func TestADamagedInlineFileIsDetected(t *testing.T) {
	sum := sumOf([]byte("right"))
	for content, size := range map[string]int64{"wrong": 5, "right": 6} {
		m := &Manifest{Version: ManifestVersion, Number: 1, Shards: 1, Files: []File{{"f", size, sum}}, Inline: map[string][]byte{sum: []byte(content)}}
		if _, err := decodeManifest(encode(m)); !errors.Is(err, ErrDamaged) {
			t.Errorf("%q of %d bytes: %v", content, size, err)
		}
	}
}

func TestAnOrphanedTableOfAnIdleShardIsRemoved(t *testing.T) {
	w := newWorld(t, new(objects.Memory), 1, "n1")
	k := w.keeper("n1", Policy{})
	w.writeAll(1)
	must(t, 0, onlyErr(k.Checkpoint(t.Context())))
	orphan := k.place.tables(0) + sumOf([]byte("orphan"))
	w.overwrite(orphan, "orphan")
	w.pass(testGrace + time.Second)
	must(t, 0, onlyErr(k.Checkpoint(t.Context())))
	if len(w.keys(orphan)) > 0 {
		t.Error("it is still there")
	}
}
