package console

import (
	"cmp"
	"fmt"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/jobview"
)

// The grid of a job's graph, in pixels. job.html has the width of a box, and the places of its lines.
const (
	graphColumn, graphRow = 200, 158
	// The heights of boxes. The wire to a sink has no label, and is sinkWire long.
	plainBox, stageBox, sinkBox, sinkWire = 48, 82, 65, 36
)

// graph is the picture of a job's topics, stages and sinks. Rows flow down.
type graph struct {
	Width, Height int
	Boxes         []graphNode
	Sinks         []sinkNode
}

// graphNode is a topic or a stage, with the edge to its reader.
type graphNode struct {
	jobview.Branch
	Label        string
	Cost         *jobview.StageCost // nil for a topic, and if it is not known
	X, Y, Height int                // X and Y are the middle of its top
	Wire         string             // a path; "" for the last stage
}

// sinkNode is a sink, with the edge from the last stage.
type sinkNode struct {
	outlinedSink
	Backpressure *float64 // nil if it is not known
	Waits        bool
	X, Y         int
	Wire         string
}

// Graph returns nil if the job's stages are not known.
func (p *jobPage) Graph() *graph {
	root := cmp.Or(jobview.NewTree(p.Stages), p.onlyStage())
	if root == nil {
		return nil
	}
	bottom := 1 + plainBox + depthOf(*root)*graphRow
	g := &graph{Width: max(len(p.Sinks)-leavesOf(*root), 0) * graphColumn / 2, Height: bottom + 1}
	last := g.place(p, *root, bottom)
	g.Width = max(g.Width, len(p.Sinks)*graphColumn)
	g.placeSinks(p, g.Boxes[last].X, bottom)
	return g
}

// onlyStage returns the tree of a job with one stage, of which the shards tell no edges.
func (p *jobPage) onlyStage() *jobview.Branch {
	if len(p.Planned) != 1 {
		return nil
	}
	root := &jobview.Branch{Edge: jobview.Edge{Stage: p.Planned[0].Stage}, Kind: p.lastKind}
	for input, topic := range p.Topics {
		root.Inputs = append(root.Inputs, jobview.Branch{Edge: jobview.TopicEdge(topic, uint32(input), p.sources), Kind: "topic"})
	}
	return root
}

func depthOf(b jobview.Branch) (depth int) {
	for _, in := range b.Inputs {
		depth = max(depth, 1+depthOf(in))
	}
	return depth
}

func leavesOf(b jobview.Branch) (leaves int) {
	for _, in := range b.Inputs {
		leaves += leavesOf(in)
	}
	return max(leaves, 1)
}

// place adds a branch whose box ends at bottom, and returns the number of that box. Each leaf takes a new column, and a stage stands below
// the middle of its inputs. So no edges cross.
func (g *graph) place(p *jobPage, b jobview.Branch, bottom int) int {
	inputs := lists.Map(b.Inputs, func(in jobview.Branch) int { return g.place(p, in, bottom-graphRow) })
	box := graphNode{Branch: b, Label: cmp.Or(b.Topic, p.StageName(b.Stage)), X: g.Width + graphColumn/2, Height: plainBox}
	if len(inputs) == 0 {
		g.Width += graphColumn
	} else {
		box.X = (g.Boxes[inputs[0]].X + g.Boxes[inputs[len(inputs)-1]].X) / 2
		box.Cost, box.Height = p.stageCost(b.Stage), stageBox
	}
	box.Y = bottom - box.Height
	for _, i := range inputs {
		g.Boxes[i].Wire = wireBetween(g.Boxes[i].X, bottom-graphRow, box.X, box.Y)
	}
	g.Boxes = append(g.Boxes, box)
	return len(g.Boxes) - 1
}

// placeSinks adds a row of sinks below the last stage, whose box is at x and ends at bottom.
func (g *graph) placeSinks(p *jobPage, x, bottom int) {
	width := len(p.Sinks) * graphColumn
	left := max(min(x-width/2, g.Width-width), 0)
	for i, s := range p.Sinks {
		box := sinkNode{outlinedSink: s, Waits: len(p.Waiting(s)) > 0, X: left + i*graphColumn + graphColumn/2, Y: bottom + sinkWire}
		box.Wire = wireBetween(x, bottom, box.X, box.Y)
		if p.Cost != nil && !p.Pipe {
			cost, _ := lists.Find(p.Cost.Sinks, func(c jobview.SinkCost) bool { return c.Sink == s.outlet })
			box.Backpressure = &cost.Backpressure
		}
		g.Sinks, g.Height = append(g.Sinks, box), box.Y+sinkBox+1
	}
}

func wireBetween(fromX, fromY, toX, toY int) string {
	return fmt.Sprintf("M%d %d V%d H%d V%d m-4 -6 l4 5 l4 -5", fromX, fromY, toY-18, toX, toY)
}
