package tables

import (
	"os"
	"regexp"
	"strconv"

	"github.com/watershed-db/watershed/jepsen/internal/stage"
)

// Turn is an epoch of a shard.
type Turn struct {
	Shard uint32
	Epoch uint64
}

// Turns says of epochs whether a flip began them. All others began by a takeover or another election, which needs no fault: a slow
// machine is enough.
type Turns map[Turn]bool

// began matches the lines in which an owner logs its first entry. A flip has both.
var began = regexp.MustCompile(`ownership: shard=(\d+) what=(began|flip-done) epoch=(\d+)@(\d+)`)

// ReadTurns reads the turns from the nodes' logs.
func ReadTurns(s *stage.Stage) Turns {
	t := Turns{}
	for _, n := range s.Cluster.Nodes() {
		log, _ := os.ReadFile(n.LogFile()) // a node that never ran has none
		t.read(log)
	}
	return t
}

func (t Turns) read(log []byte) {
	for _, m := range began.FindAllSubmatch(log, -1) {
		number := func(i int) uint64 {
			n, _ := strconv.ParseUint(string(m[i]), 10, 64) // it has only digits
			return n
		}
		turn := Turn{uint32(number(1)), number(3)<<16 | number(4)}
		t[turn] = t[turn] || string(m[2]) == "flip-done"
	}
}

// Saw adds an epoch that a client has seen, since its owner may have been killed before it logged it.
func (t Turns) Saw(turn Turn) {
	if _, known := t[turn]; !known {
		t[turn] = false
	}
}

// OnlyFlips reports whether flips began all epochs of a shard above from, up to and including to.
func (t Turns) OnlyFlips(shard uint32, from, to uint64) bool {
	for turn, flipped := range t {
		if turn.Shard == shard && from < turn.Epoch && turn.Epoch <= to && !flipped {
			return false
		}
	}
	return true
}
