package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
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
			goBack := d.copyDisks(east)
			since(d)
			d.mustTable(east, "put", "drivers", "7", "busy", "--timeout", settleWithin.String())
			goBack()
			for _, region := range []string{east, west} {
				if got := d.mustTable(region, "get", "drivers", "7", "--timeout", settleWithin.String()); got != "busy\n" {
					t.Errorf("%s reads %q", region, got)
				}
			}
		})
	}
}

// The owner waits for a member that the other region no longer knows it was.
func TestARegionWhoseDisksAreOlderThanItsMembershipAsksForAForce(t *testing.T) {
	t.Parallel()
	d := startCluster(t, layout{regions: []string{east, west}, nodes: 1, shards: 1})
	d.mustTable(east, "apply", writeTable(t, "drivers", "type: owned\ndurability: quorum\n"))
	d.mustTable(east, "put", "drivers", "7", "old")
	goBack := d.copyDisks(east)
	force := []string{"owner", "force", "--to", west, "--all", "--yes"}
	d.until(west, force...)
	d.restartAll(east)
	d.until(west, "owner", "flip", "--to", east, "--all") // it is a member again
	d.until(east, "owner", "flip", "--to", west, "--all")
	d.mustTable(west, "put", "drivers", "7", "busy")
	goBack()
	await(t, settleWithin, "the warning", func() (bool, string) {
		said := d.node(east, 0).Output()
		return strings.Contains(said, "the region is not taken in again"), said
	})
	d.until(west, force...)
	d.until(west, "owner", "flip", "--to", east, "--all")
	d.awaitValue(east, "drivers", "7", "busy")
}

// copyDisks kills a region of one node and copies its folder. goBack starts it again from that copy.
func (d *liveCluster) copyDisks(region string) (goBack func()) {
	disks, image := d.node(region, 0).Data, filepath.Join(d.t.TempDir(), "image")
	d.killAll(region)
	if err := os.CopyFS(image, os.DirFS(disks)); err != nil {
		d.t.Fatal(err)
	}
	return func() {
		d.killAll(region)
		if err := errors.Join(os.RemoveAll(disks), os.Rename(image, disks)); err != nil {
			d.t.Fatal(err)
		}
		d.restartAll(region)
	}
}
