package console

import (
	"net/url"

	"github.com/watershed-db/watershed/processor/jobview"
)

// dependencyRow is the distance between two rows of the picture, in pixels.
const dependencyRow = plainBox + sinkWire

// dependencies is the picture of the views that a job reads, the job, and those that read it. Rows flow down.
type dependencies struct {
	Width, Height int
	Boxes         []dependencyNode
}

// dependencyNode is a job, with the edge between it and the page's.
type dependencyNode struct {
	Name, Path, Note string // Path is "" for the page's job, and for one that is deleted
	X, Y             int
	Wire             string
}

// Dependencies returns nil if the job has none.
func (p *jobPage) Dependencies() *dependencies {
	if len(p.Reads)+len(p.ReadBy) == 0 {
		return nil
	}
	d := &dependencies{Width: max(len(p.Reads), len(p.ReadBy)) * graphColumn}
	own := dependencyNode{Name: p.Of, Note: "this job", X: d.Width / 2, Y: 1 + min(len(p.Reads), 1)*dependencyRow}
	place := func(row []jobview.Dependency, i, y int, note string) dependencyNode {
		box := dependencyNode{Name: row[i].Job, Note: note, X: own.X + (2*i+1-len(row))*graphColumn/2, Y: y}
		if row[i].State != "deleted" {
			box.Path = jobsPath + "/" + url.PathEscape(box.Name)
		}
		return box
	}
	for i, read := range p.Reads {
		box := place(p.Reads, i, 1, read.ReadNote())
		box.Wire = wireBetween(box.X, box.Y+plainBox, own.X, own.Y)
		d.Boxes = append(d.Boxes, box)
	}
	d.Boxes = append(d.Boxes, own)
	for i, reader := range p.ReadBy {
		box := place(p.ReadBy, i, own.Y+dependencyRow, reader.ReaderNote())
		box.Wire = wireBetween(own.X, own.Y+plainBox, box.X, box.Y)
		d.Boxes = append(d.Boxes, box)
	}
	d.Height = d.Boxes[len(d.Boxes)-1].Y + plainBox + 1
	return d
}
