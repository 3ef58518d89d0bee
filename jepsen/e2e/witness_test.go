package e2e

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// takeoversEnv is how often a region is killed by TestAWitnessLetsTheOtherRegionTakeOverWithoutLoss; what the log of the test ends with is then how long
// writes waited. Default: once.
const takeoversEnv = "E2E_TAKEOVERS"

// With a witness the other one of two regions takes over by itself when the owner is killed, and no
// acknowledged write is lost. Without the witness all continues, and it is said that nobody could take over.
func TestAWitnessLetsTheOtherRegionTakeOverWithoutLoss(t *testing.T) {
	t.Parallel()
	const tie = "tie"
	d := startCluster(t, layout{regions: []string{east, west}, witness: tie, nodes: 1, shards: 2})
	d.mustTable(west, "apply", writeTable(t, "drivers", "type: owned\ndurability: quorum\n"))
	if r := d.table(tie, "scan", "drivers"); r.status == 0 || !strings.Contains(string(r.stderr), "is a witness and holds no data") {
		t.Errorf("a witness answers a scan with %d %s%s", r.status, r.stdout, r.stderr)
	}
	w := writeTo(d.deployment, "drivers", east, west)
	w.more(50)

	lacking := "if " + east + " were lost now, nobody could take over by itself"
	warned := func() (bool, string) {
		r := watershed(t, nil, append([]string{"owner", "show"}, d.endpoint(east)...)...)
		return strings.Contains(string(r.stderr), lacking), string(r.stderr)
	}
	if yes, said := warned(); yes {
		t.Errorf("with a witness that is up: %s", said)
	}
	d.killAll(tie)
	await(t, settleWithin, "a warning that the witness lacks", warned)
	w.more(50)
	d.restartAll(tie)
	await(t, settleWithin, "no such warning", func() (bool, string) { yes, said := warned(); return !yes, said })

	rounds, _ := strconv.Atoi(os.Getenv(takeoversEnv))
	var waited []time.Duration
	for lost := range max(rounds, 1) {
		owner := []string{east, west}[lost%2]
		w.mu.Lock()
		w.slowest = 0
		w.mu.Unlock()
		d.killAll(owner)
		w.more(20)
		w.mu.Lock()
		waited = append(waited, w.slowest)
		w.mu.Unlock()
		d.restartAll(owner)
		await(t, settleWithin, owner+" to count as a copy again", func() (bool, string) {
			r := watershed(t, nil, append([]string{"owner", "show"}, d.endpoint(owner)...)...)
			out := string(r.stdout)
			return r.status == 0 && !strings.Contains(out, "behind") && !strings.Contains(out, "cannot be reached"), out + string(r.stderr)
		})
	}
	w.stop()
	slices.Sort(waited)
	t.Logf("%d writes were acknowledged; over a takeover the slowest took %v, half of the times no more than %v",
		len(w.acked), waited[len(waited)-1], waited[len(waited)/2])
	w.heldBy(d.deployment, east, west)
}
