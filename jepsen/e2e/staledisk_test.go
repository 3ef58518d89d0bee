package e2e

import (
	"os"
	"path/filepath"
	"testing"
)

// A region is started from a copy of its disks that was made when it owned a table. Both regions read what was written
// since, whoever owns the table.
func TestAnOwnerStartedFromOldDisksLosesNoLaterWrite(t *testing.T) {
	t.Parallel()
	for name, since := range map[string]func(d *liveCluster){
		// Its epoch still stands. What the other region holds of it tells that it has forgotten something, and that one takes over.
		"it owned the table until then": func(d *liveCluster) {
			d.restartAll(east)
			d.mustTable(east, "put", "drivers", "7", "free", "--timeout", settleWithin.String())
		},
		"another one has owned it since": func(d *liveCluster) {
			d.mustTable(west, "put", "drivers", "7", "free", "--timeout", settleWithin.String())
			d.restartAll(east)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := startCluster(t, layout{regions: []string{east, west}, witness: "tie", nodes: 1, shards: 1})
			d.mustTable(east, "apply", writeTable(t, "drivers", "type: owned\ndurability: quorum\n"))
			d.mustTable(east, "put", "drivers", "7", "old")
			disks, image := d.node(east, 0).Data, filepath.Join(t.TempDir(), "image")
			d.killAll(east)
			if err := os.CopyFS(image, os.DirFS(disks)); err != nil {
				t.Fatal(err)
			}
			since(d)
			d.mustTable(east, "put", "drivers", "7", "busy", "--timeout", settleWithin.String())
			d.killAll(east)
			if err := os.RemoveAll(disks); err != nil {
				t.Fatal(err)
			}
			if err := os.Rename(image, disks); err != nil {
				t.Fatal(err)
			}
			d.restartAll(east)
			for _, region := range []string{east, west} {
				if got := d.mustTable(region, "get", "drivers", "7", "--timeout", settleWithin.String()); got != "busy\n" {
					t.Errorf("%s reads %q", region, got)
				}
			}
		})
	}
}
