package deferred

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/quoted"
)

// Cell is the value of a column, as a text that the database reads.
type Cell struct {
	Column string
	Text   []byte // nil: null
}

// ForeignKey is one of a sink's table.
type ForeignKey struct {
	Schema, Parent      string
	Columns, References []string
}

// The signs before the places in Entry.Links. Each place is followed by @, and its schema in hexadecimal.
const (
	refers   = "+" // the row is to refer to that parent
	referred = "-" // the table's row does now
)

// Link sets the Place and the Links of an entry from its Schema and key, the cells that its row is to have, and those that it has.
// They only suggest an order, and the database judges it. So texts may be compared loosely, as a collation might.
func (e *Entry) Link(keys []ForeignKey, key, after, before []Cell) {
	e.Place = placeOf(e.Schema, e.Table, key)
	var links []string
	for _, k := range keys {
		if place, ok := k.parentOf(after); ok {
			links = append(links, fmt.Sprintf("%s%s@%x", refers, place, k.Schema))
		}
		if place, ok := k.parentOf(before); ok {
			links = append(links, fmt.Sprintf("%s%s@%x", referred, place, k.Schema))
		}
	}
	e.Links = strings.Join(links, " ")
}

func (k ForeignKey) parentOf(row []Cell) (place string, ok bool) {
	key := make([]Cell, len(k.Columns))
	for i, name := range k.Columns {
		c, _ := lists.Find(row, func(c Cell) bool { return strings.EqualFold(c.Column, name) })
		if c.Text == nil {
			return "", false
		}
		key[i] = Cell{k.References[i], c.Text}
	}
	return placeOf(k.Schema, k.Parent, key), true
}

func placeOf(schema, table string, key []Cell) string {
	parts := lists.Map(key, func(c Cell) string { return spell(c.Column, string(c.Text)) })
	slices.Sort(parts)
	return hash(fmt.Append(nil, spell(schema, table), parts))
}

func spell(name, value string) string {
	return strings.ToLower(quoted.Stable(fmt.Sprintf("%q %q", name, value)))
}

// address is where a link leads.
type address struct{ schema, place string }

// parents returns those of the entry's links that have a sign.
func (e *Entry) parents(sign string) (all []address) {
	for link := range strings.FieldsSeq(e.Links) {
		if to, ok := strings.CutPrefix(link, sign); ok {
			place, digits, _ := strings.Cut(to, "@")
			schema, _ := hex.DecodeString(digits) // a damaged link leads nowhere
			all = append(all, address{string(schema), place})
		}
	}
	return all
}

// order divides entries into groups, each of which needs only earlier ones. The entries of one group wait for each other.
func order(entries []*Entry) [][]*Entry {
	byPlace := map[string][]*Entry{}
	for _, e := range entries {
		byPlace[e.Place] = append(byPlace[e.Place], e)
	}
	g := graph{needs: map[*Entry][]*Entry{}, lowest: map[*Entry]int{}}
	for _, child := range entries {
		for _, to := range child.parents(refers) {
			inserted := lists.Filter(byPlace[to.place], func(parent *Entry) bool { return parent.Kind == Insert })
			g.needs[child] = append(g.needs[child], inserted...)
		}
		for _, to := range child.parents(referred) {
			for _, parent := range lists.Filter(byPlace[to.place], func(parent *Entry) bool { return parent.Kind == Delete }) {
				g.needs[parent] = append(g.needs[parent], child)
			}
		}
	}
	for _, e := range entries {
		g.visit(e)
	}
	return g.groups
}

// graph finds strongly connected components, by Tarjan's algorithm.
type graph struct {
	needs  map[*Entry][]*Entry
	stack  []*Entry
	lowest map[*Entry]int // the lowest position in the stack that a visited entry reaches; Never once it has a group
	groups [][]*Entry
}

func (g *graph) visit(e *Entry) {
	if _, visited := g.lowest[e]; visited {
		return
	}
	own := len(g.stack)
	g.stack = append(g.stack, e)
	g.lowest[e] = own
	for _, needed := range g.needs[e] {
		g.visit(needed)
		g.lowest[e] = min(g.lowest[e], g.lowest[needed])
	}
	if g.lowest[e] < own {
		return
	}
	group := slices.Clone(g.stack[own:])
	for _, member := range group {
		g.lowest[member] = Never
	}
	g.stack = g.stack[:own]
	g.groups = append(g.groups, group)
}
