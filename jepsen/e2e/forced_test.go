package e2e

import (
	"strings"
	"testing"
)

// The owner continues with the witness while the other region is down, and is lost when that one comes
// back. The other one lacks confirmed writes, and is forced: which is refused while the owner lives, says what it costs, and does not need
// the witness to be out of the way. The witness comes back by itself, and what was lost is in the ledger.
func TestForcingALaggingRegionPutsTheLostWritesInTheLedger(t *testing.T) {
	t.Parallel()
	const tie = "tie"
	d := startCluster(t, layout{regions: []string{east, west}, witness: tie, nodes: 1, shards: 1, cuts: true})
	d.mustTable(east, "apply", writeTable(t, "drivers", "type: owned\ndurability: quorum\n"))
	force := func() result {
		return watershed(t, nil, append([]string{"owner", "force", "--to", west, "--all", "--yes"}, d.endpoint(west)...)...)
	}
	if r := force(); r.status == 0 || strings.Contains(string(r.stderr), "continues without") {
		t.Errorf("a force beside a healthy owner: %d %s", r.status, r.stderr)
	}
	d.killAll(west)
	d.mustTable(east, "put", "drivers", "7", "busy", "--timeout", settleWithin.String())
	d.cut(east, west)
	d.restartAll(west)
	await(t, settleWithin, "a force to be refused beside an owner that only the witness hears", func() (bool, string) {
		r := force()
		if r.status == 0 {
			t.Fatalf("it was forced: %s%s", r.stdout, r.stderr)
		}
		return strings.Contains(string(r.stderr), "the owner may be alive"), string(r.stderr)
	})
	d.killAll(east)
	await(t, settleWithin, west+" to be the owner by force", func() (bool, string) {
		r := force()
		if r.status == 0 && !strings.Contains(string(r.stderr), "Writes with `quorum` durability may be missing") {
			t.Errorf("what it costs: %s", r.stderr)
		}
		return r.status == 0, string(r.stderr)
	})
	d.heal(east, west)
	d.restartAll(east)
	await(t, settleWithin, "all to be members again", func() (bool, string) {
		r := watershed(t, nil, append([]string{"owner", "show"}, d.endpoint(west)...)...)
		out := string(r.stdout)
		return r.status == 0 && len(r.stderr) == 0 && strings.Count(out, `"owner":"`+west+`"`) == 3 && !strings.Contains(out, "joining"), out + string(r.stderr)
	})
	await(t, settleWithin, "the lost write in the ledger", func() (bool, string) {
		r := watershed(t, nil, append([]string{"conflicts", "list"}, d.endpoint(west)...)...)
		return strings.Contains(string(r.stdout), `"drivers"`), string(r.stdout) + string(r.stderr)
	})
}

// Operators force both sides of a cut, which they never should. When it is healed one of them owns the shard, and
// what clients wrote on the other is in the ledger.
func TestForcingBothSidesLeavesOneOwnerAndALedger(t *testing.T) {
	t.Parallel()
	d := startCluster(t, layout{regions: []string{east, west}, nodes: 1, shards: 1, cuts: true})
	d.mustTable(east, "apply", writeTable(t, "drivers", "type: owned\ndurability: quorum\n"))
	d.cut(east, west)
	for _, region := range []string{east, west} {
		await(t, settleWithin, region+" to be the owner by force", func() (bool, string) {
			r := watershed(t, nil, append([]string{"owner", "force", "--to", region, "--all", "--yes"}, d.endpoint(region)...)...)
			if r.status == 0 { // or it was the owner, by a lease that ends
				r = d.table(region, "put", "drivers", "7", region, "--timeout", "1s")
			}
			return r.status == 0, string(r.stderr)
		})
	}
	d.heal(east, west)
	await(t, settleWithin, "one owner, and the other region a member again", func() (bool, string) {
		r := watershed(t, nil, append([]string{"owner", "show"}, d.endpoint(east)...)...)
		out := string(r.stdout)
		one := strings.Count(out, `"owner":"`+east+`"`) == 2 || strings.Count(out, `"owner":"`+west+`"`) == 2
		return r.status == 0 && one && strings.Count(out, `"serves":true`) == 1 && !strings.Contains(out, "joining"), out + string(r.stderr)
	})
	stands := d.mustTable(east, "get", "drivers", "7")
	if other := d.mustTable(west, "get", "drivers", "7"); other != stands {
		t.Errorf("%s reads %q, %s %q", east, stands, west, other)
	}
	await(t, settleWithin, "the other write in the ledger", func() (bool, string) {
		r := watershed(t, nil, append([]string{"conflicts", "list"}, d.endpoint(east)...)...)
		return strings.Contains(string(r.stdout), `"drivers"`), string(r.stdout) + string(r.stderr)
	})
}

// A flip of all shards skips those of its target. It must say so if the target is down, or was deposed and has not heard of it.
func TestAFlipWarnsOfAnOwnerThatItCannotConfirm(t *testing.T) {
	t.Parallel()
	d := startCluster(t, layout{regions: []string{east, west}, nodes: 1, shards: 2, cuts: true})
	flip := func(at string, warns bool) {
		t.Helper()
		await(t, settleWithin, "a flip through "+at, func() (bool, string) {
			r := watershed(t, nil, append([]string{"owner", "flip", "--to", east, "--all"}, d.endpoint(at)...)...)
			return r.status == 0 && warns == strings.Contains(string(r.stderr), "skipped 2 of 2 shards"), string(r.stderr)
		})
	}
	flip(west, false)
	d.killAll(east)
	flip(west, true)
	d.until(west, "owner", "force", "--to", west, "--all", "--yes")
	d.cut(east, west)
	d.restartAll(east)
	flip(east, true)
	d.heal(east, west)
	flip(east, false)
}
