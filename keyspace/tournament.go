package keyspace

import (
	"bytes"
	"encoding/binary"
	"math"
)

// tournament gives the summands of several runs by their tails, and of equal tails that of the oldest run first. It is a tree of
// losers, so a step takes one comparison for each level, and that mostly of two integers.
type tournament struct {
	runs   []run
	heads  []head   // by run
	losers []player // the run that lost at each inner node. losers[0] is the winner
	shared int      // bytes that all tails begin with
}

// player is a run with the rank of its head.
type player struct {
	rank uint64
	run  int
}

// head is the next summand of a run.
type head struct {
	rank uint64 // the first bytes of the tail that are not shared
	tail []byte
	at   int
	done bool
}

func newTournament(runs []run) *tournament {
	t := &tournament{runs: runs, heads: make([]head, len(runs)), losers: make([]player, len(runs))}
	shared := runs[0].tail(0)
	for i := range runs {
		shared = commonPrefix(commonPrefix(shared, runs[i].tail(0)), runs[i].tail(len(runs[i].summands)-1))
	}
	t.shared = len(shared)
	for i := range runs {
		t.moveTo(i, 0)
	}
	t.losers[0] = t.play(1)
	return t
}

func commonPrefix(a, b []byte) []byte {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return a[:n]
}

// play returns the winner below a node. The leaves follow the inner nodes.
func (t *tournament) play(node int) player {
	if leaf := node - len(t.runs); leaf >= 0 {
		return player{t.heads[leaf].rank, leaf}
	}
	winner, loser := t.play(2*node), t.play(2*node+1)
	if loser.rank < winner.rank || loser.rank == winner.rank && t.winsTie(loser.run, winner.run) {
		winner, loser = loser, winner
	}
	t.losers[node] = loser
	return winner
}

func (t *tournament) moveTo(number, at int) {
	r := &t.runs[number]
	if at == len(r.summands) {
		t.heads[number] = head{rank: math.MaxUint64, done: true}
		return
	}
	tail := r.tail(at)
	t.heads[number] = head{rank: rankOf(tail[t.shared:]), tail: tail, at: at}
}

func rankOf(b []byte) (rank uint64) {
	if len(b) >= 8 {
		return binary.BigEndian.Uint64(b)
	}
	for i, c := range b {
		rank |= uint64(c) << (56 - 8*i)
	}
	return rank
}

// winsTie reports whether the head of one run comes before that of another, which has the same rank.
func (t *tournament) winsTie(i, j int) bool {
	a, b := &t.heads[i], &t.heads[j]
	if a.done || b.done {
		return b.done
	}
	order := bytes.Compare(a.tail, b.tail)
	return order < 0 || order == 0 && i < j
}

// first returns the head that comes first.
func (t *tournament) first() *head { return &t.heads[t.losers[0].run] }

// take returns the operand of the first head, and moves past it.
func (t *tournament) take() operand {
	number := t.losers[0].run
	at := t.heads[number].at
	o := t.runs[number].operand(at)
	t.moveTo(number, at+1)
	winner := player{t.heads[number].rank, number}
	for node := (number + len(t.runs)) / 2; node > 0; node /= 2 {
		loser := t.losers[node]
		wins := loser.rank < winner.rank
		if loser.rank == winner.rank {
			wins = t.winsTie(loser.run, winner.run)
		}
		if wins { // apart from the store below, this needs no branch
			winner, loser = loser, winner
		}
		t.losers[node] = loser
	}
	t.losers[0] = winner
	return o
}
