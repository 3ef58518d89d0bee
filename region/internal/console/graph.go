package console

import (
	"fmt"

	"github.com/watershed-db/watershed/processor/jobview"
)

// The grid of a job's graph, in pixels. job.html has the size of a box.
const graphColumn, graphRow, graphBox = 200, 124, 48

// graph is the picture of a job's topics and stages. Rows flow down, to the last stage.
type graph struct {
	Width, Height int
	Boxes         []graphNode
}

// graphNode is a topic or a stage, with the edge to its reader.
type graphNode struct {
	jobview.Branch
	X, Y int    // the middle of its top
	Wire string // a path; "" for the last stage
}

// Graph returns nil for a job with one stage.
func (p *jobPage) Graph() *graph {
	root := jobview.NewTree(p.Stages)
	if root == nil {
		return nil
	}
	top := 1 + depthOf(*root)*graphRow
	g := &graph{Height: top + graphBox + 1}
	g.place(*root, top)
	return g
}

func depthOf(b jobview.Branch) (depth int) {
	for _, in := range b.Inputs {
		depth = max(depth, 1+depthOf(in))
	}
	return depth
}

// place adds a branch, and returns the number of its box. Each leaf takes a new column, and a stage stands below the middle of its inputs.
// So no edges cross.
func (g *graph) place(b jobview.Branch, y int) int {
	var inputs []int
	for _, in := range b.Inputs {
		inputs = append(inputs, g.place(in, y-graphRow))
	}
	x := g.Width + graphColumn/2
	if inputs == nil {
		g.Width += graphColumn
	} else {
		x = (g.Boxes[inputs[0]].X + g.Boxes[inputs[len(inputs)-1]].X) / 2
	}
	for _, i := range inputs {
		from := &g.Boxes[i]
		from.Wire = fmt.Sprintf("M%d %d V%d H%d V%d m-4 -6 l4 5 l4 -5", from.X, from.Y+graphBox, y-18, x, y)
	}
	g.Boxes = append(g.Boxes, graphNode{Branch: b, X: x, Y: y})
	return len(g.Boxes) - 1
}
