package placement

import "testing"

// entering is a region of three nodes as they start, ask each other, found a region and lose their disks, in any order.
type entering struct {
	nodes  [3]entrant
	losses int // that are yet to come
}

type entrant struct {
	up       bool
	member   bool // it was founded as one, or admitted
	taught   bool // a leader has given it something
	forgot   bool // it was taught, and lost its disk
	admitted bool // it did not found the region, so the shards that only it votes on have no leader
	heard    [3]Heard
}

// members says how many members run.
func (e *entering) members() int {
	n := 0
	for _, x := range e.nodes {
		if x.up && x.member {
			n++
		}
	}
	return n
}

// next lists all that may happen.
func (e entering) next(t *testing.T) []entering {
	var out []entering
	may := func(change func(*entering)) {
		c := e
		change(&c)
		out = append(out, c)
	}
	for i, n := range e.nodes {
		if !n.up {
			may(func(c *entering) { c.nodes[i].up = true })
			if n.member && e.losses > 0 {
				may(func(c *entering) { c.nodes[i], c.losses = entrant{forgot: n.taught || n.forgot}, c.losses-1 })
			}
			continue
		}
		may(func(c *entering) {
			c.nodes[i].up = false
			for j, h := range n.heard {
				c.nodes[i].heard[j] = Heard{Blank: h.Blank}
			}
		})
		if n.member {
			if !n.taught && e.members() >= 2 {
				may(func(c *entering) { c.nodes[i].taught = true })
			}
			continue
		}
		var others []Heard
		for j, o := range e.nodes {
			if i == j {
				continue
			}
			others = append(others, n.heard[j])
			if !o.up {
				continue
			}
			for _, response := range []Heard{{Blank: !o.taught, Told: true, Table: o.taught}, {}} { // it may be lost
				may(func(c *entering) { // i asks j
					c.nodes[i].heard[j] = n.heard[j].With(response)
					if !o.member {
						c.nodes[j].heard[i].Blank = true
					}
				})
			}
		}
		switch Enter(others) {
		case Founds:
			may(func(c *entering) {
				if n.forgot {
					t.Fatalf("node %d founds a region that it was in: %+v", i, e)
				}
				c.nodes[i] = entrant{up: true, member: true}
			})
		case Returns: // its leader takes its vote, which takes the other two
			if e.members() == 2 {
				may(func(c *entering) { c.nodes[i] = entrant{up: true, member: true, taught: true, admitted: true} })
			}
		}
	}
	return out
}

// explore goes through every order of events, and returns what can follow on all that can come about.
func explore(t *testing.T, from entering) map[entering][]entering {
	seen := map[entering][]entering{from: from.next(t)}
	for todo := []entering{from}; len(todo) > 0; {
		e := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		for _, n := range seen[e] {
			if _, ok := seen[n]; !ok {
				seen[n] = n.next(t)
				todo = append(todo, n)
			}
		}
	}
	return seen
}

// comeTogether fails if something may come about from which not all nodes can get what the region holds any more.
func comeTogether(t *testing.T, all map[entering][]entering) {
	t.Helper()
	can := map[entering]bool{}
	for more := true; more; {
		more = false
		for e, next := range all {
			if can[e] {
				continue
			}
			can[e] = e.nodes[0].taught && e.nodes[1].taught && e.nodes[2].taught
			for _, n := range next {
				can[e] = can[e] || can[n]
			}
			more = more || can[e]
		}
	}
	for e := range all {
		if !can[e] {
			t.Fatalf("they don't come together: %+v", e)
		}
	}
}

// A new region is founded by all of its nodes, in whatever order they start, stop and ask.
func TestANewRegionIsFounded(t *testing.T) {
	all := explore(t, entering{})
	comeTogether(t, all)
	for e := range all {
		for i, n := range e.nodes {
			if n.admitted {
				t.Fatalf("node %d has not founded its share: %+v", i, e)
			}
		}
	}
}

// The others were seen empty long ago, and have since founded the region without this node.
func TestANodeThatWasLeftOutFoundsNothing(t *testing.T) {
	other := Heard{Blank: true, Told: true, Data: true, Table: true, Differs: true}
	if way := Enter([]Heard{other, other}); way != Returns {
		t.Errorf("it enters by way %d", way)
	}
}

// Nodes lose their disks while others are late. None of them founds a region that it was in, and one that is alone in that gets
// everything back.
func TestNobodyFoundsARegionThatIsThere(t *testing.T) {
	for losses := 1; losses <= 2; losses++ {
		e := entering{losses: losses}
		for i := range e.nodes {
			e.nodes[i] = entrant{member: true, taught: true}
		}
		all := explore(t, e)
		if losses == 1 {
			comeTogether(t, all)
		}
	}
}
