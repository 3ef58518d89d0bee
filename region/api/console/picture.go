package console

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	maxTiles    = 64 // in a region's box; with more shards, a tile stands for several
	maxNumbered = 16 // shards whose tiles show their numbers
	maxLinked   = 5  // regions with data whose links are drawn; the lines of more could not be told apart

	margin   = 2  // around a drawing, for its strokes
	padding  = 16 // in a box
	heading  = 64 // of a box, above its tiles
	laneStep = 26 // between two links that run around boxes

	witnessWidth, witnessGap = 152, 32
)

// picture shows each region as a box with a place for every shard, and each shard as a tile in its owner's box. A tile keeps its id when
// its owner changes, so the browser moves it.
type picture struct {
	Drawings []drawing // the style sheet shows the one that fits the window
	Summary  string    // the picture in words
	PerTile  int       // shards
	Unowned  int       // shards
}

type drawing struct {
	Class         string
	Width, Height int
	TileSize      int
	Places        string // the path of a box's places for tiles
	Boxes         []box
	Wires         []wire
	Tiles         []tile

	perRow, gap, boxWidth, boxHeight, pitch, columns int
}

type box struct {
	X, Y, Width, Height int
	Name, Owns          string
	State               badge
	Witness, Silent     bool
}

// wire is a link in both directions. Its label is centred at X and Y.
type wire struct {
	Path  string
	State badge
	X, Y  int
}

type tile struct {
	ID, X, Y     int
	Label, Class string
}

func newPicture(o *watershedv1.OverviewResponse) picture {
	p := picture{PerTile: max(1, divideUp(int(o.Shards), maxTiles)), Unowned: lists.Count(o.Owners, func(i int32) bool { return i < 0 })}
	p.Summary = strings.Join(lists.Map(o.Regions, func(r *watershedv1.RegionOverview) string {
		return r.Name + " owns " + plural(r.Owned, "shard")
	}), ", ")
	wide := drawing{Class: "wide", perRow: max(1, len(holders(o))), gap: 112}
	if wide.perRow > maxLinked {
		wide.perRow, wide.gap = 4, witnessGap
	}
	room := 1100
	if slices.ContainsFunc(o.Regions, (*watershedv1.RegionOverview).GetWitness) {
		room -= witnessGap + witnessWidth
	}
	wide.boxWidth = min(max((room+wide.gap)/wide.perRow-wide.gap, 168), 284)
	if wide.perRow == 2 {
		wide.gap *= 2
	}
	narrow := drawing{Class: "narrow", perRow: 1, gap: 56, boxWidth: 252}
	p.Drawings = []drawing{wide.draw(o, p.PerTile), narrow.draw(o, p.PerTile)}
	return p
}

func divideUp(n, by int) int { return (n + by - 1) / by }

func (d drawing) draw(o *watershedv1.OverviewResponse, perTile int) drawing {
	d.pitch, d.TileSize = 16, 12
	if o.Shards <= maxNumbered {
		d.pitch = min(max((d.boxWidth-2*padding+4)/8, 25), 32) // a row of eight, if it fits
		d.TileSize = d.pitch - 4
	}
	places := max(1, divideUp(int(o.Shards), perTile))
	d.columns = (d.boxWidth - 2*padding + d.pitch - d.TileSize) / d.pitch
	d.columns = divideUp(places, divideUp(places, d.columns)) // rows of nearly the same length
	for i := range places {
		x, y := d.place(i)
		d.Places += fmt.Sprintf("M%d %dh%dv%[3]dh-%[3]dz", x+3, y+3, d.TileSize-6) // a stroke rounds the corners
	}
	_, last := d.place(places - 1)
	d.boxHeight = last + d.TileSize + padding
	regions := slices.Clone(o.Regions) // a witness has no links, so it stands last
	slices.SortStableFunc(regions, func(a, b *watershedv1.RegionOverview) int {
		return strings.Compare(strconv.FormatBool(a.Witness), strconv.FormatBool(b.Witness))
	})
	for i, r := range regions {
		b := d.newBox(i, r)
		d.Boxes = append(d.Boxes, b)
		d.Width, d.Height = max(d.Width, b.X+b.Width+margin), max(d.Height, b.Y+b.Height+margin)
		d.addTiles(o, r, b, perTile)
	}
	slices.SortFunc(d.Tiles, func(a, b tile) int { return cmp.Compare(a.ID, b.ID) }) // an element that is reordered jumps
	if linked := len(holders(o)); linked <= maxLinked {
		d.addWires(o, d.Boxes[:linked])
	}
	return d
}

// place returns where a box has its ith tile.
func (d *drawing) place(i int) (x, y int) {
	return padding + i%d.columns*d.pitch, heading + i/d.columns*d.pitch
}

func (d *drawing) newBox(i int, r *watershedv1.RegionOverview) box {
	b := box{X: margin + i%d.perRow*(d.boxWidth+d.gap), Y: margin + i/d.perRow*(d.boxHeight+d.gap), Width: d.boxWidth, Height: d.boxHeight,
		Name: r.Name, Owns: "owns " + count(r.Owned), State: regionState(r),
		Witness: r.Witness, Silent: r.Note != ""}
	if r.Witness {
		b.Owns, b.Height = "witness", heading
		if d.Class == "wide" { // beside the boxes, and else below them
			b.X, b.Y, b.Width = d.Width+witnessGap, margin+(d.boxHeight-b.Height)/2, witnessWidth
		} else {
			b.Y = d.Height + witnessGap/2
		}
	}
	return b
}

// addTiles puts the shards that a region owns into its box.
func (d *drawing) addTiles(o *watershedv1.OverviewResponse, r *watershedv1.RegionOverview, b box, perTile int) {
	add := func(id, place int, flipping bool) {
		x, y := d.place(place)
		t := tile{ID: id, X: b.X + x, Y: b.Y + y}
		if o.Shards <= maxNumbered {
			t.Label = strconv.Itoa(id)
		}
		if b.Silent {
			t.Class = "silent"
		} else if flipping {
			t.Class = "flipping"
		}
		d.Tiles = append(d.Tiles, t)
	}
	if perTile > 1 {
		for place := range divideUp(int(r.Owned), perTile) {
			add(len(d.Tiles), place, false)
		}
		return
	}
	for shard := range o.Owners {
		if ownerOf(o, shard) == r.Name {
			add(shard, shard, stateOf(r, shard) == 'F')
		}
	}
}

// addWires joins neighbours by a straight line, and all other pairs by a lane of their own beside the boxes.
func (d *drawing) addWires(o *watershedv1.OverviewResponse, boxes []box) {
	// The wires are laid out along the row or column of boxes, and across it.
	length, breadth, step, first := d.boxWidth, d.boxHeight, laneStep, laneStep+6
	point := func(along, across int) (x, y int) { return margin + along, margin + across }
	if d.perRow == 1 {
		length, breadth, step, first = d.boxHeight, d.boxWidth, laneStep/2, laneStep+16
		point = func(along, across int) (x, y int) { return margin + across, margin + along }
	}
	at := func(along, across int) string { x, y := point(along, across); return fmt.Sprint(x, y) }
	lane := breadth + first
	for apart := 1; apart < len(boxes); apart++ {
		for i := 0; i+apart < len(boxes); i++ {
			a, b := boxes[i].Name, boxes[i+apart].Name
			w := wire{State: linkState(slices.MaxFunc([]*watershedv1.RegionLink{findLink(o, a, b), findLink(o, b, a)}, compareLinks))}
			from, to := i*(length+d.gap), (i+apart)*(length+d.gap)
			if apart == 1 {
				w.Path = "M" + at(from+length, breadth/2) + "L" + at(to, breadth/2)
				w.X, w.Y = point((from+length+to)/2, breadth/2)
			} else {
				const bend = 12
				inset := length/2 + bend*(3-apart)
				from, to = from+inset, to+length-inset
				w.Path = "M" + at(from, breadth) + "L" + at(from, lane-bend) + "Q" + at(from, lane) + " " + at(from+bend, lane) +
					"L" + at(to-bend, lane) + "Q" + at(to, lane) + " " + at(to, lane-bend) + "L" + at(to, breadth)
				w.X, w.Y = point((from+to)/2, lane)
				lane += step
			}
			d.Wires = append(d.Wires, w)
			d.Width, d.Height = max(d.Width, w.X+w.Width()/2+margin), max(d.Height, w.Y+laneStep/2+margin)
		}
	}
}

// Middle returns the middle of a tile.
func (d drawing) Middle() float32 { return float32(d.TileSize) / 2 }

// Width estimates the room that a wire's label needs.
func (w wire) Width() int {
	text := w.State.Text
	return 36 + 8*len(text) - 5*(strings.Count(text, " ")+strings.Count(text, "."))
}

// Left returns where a wire's label begins.
func (w wire) Left() int { return w.X - w.Width()/2 }

// Title returns a box's name, cut to fit.
func (b box) Title() string { return shortened(b.Name, (b.Width-2*padding)/8) }
