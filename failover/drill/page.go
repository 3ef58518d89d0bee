package drill

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"strings"
	"time"
)

//go:embed page.html
var pageText string

var page = template.Must(template.New("page").Funcs(template.FuncMap{
	"ms": msText, "number": func(i int) int { return i + 1 },
}).Parse(pageText))

func msText(ms float64) string { return round(time.Duration(ms * float64(time.Millisecond))) }

// Page writes the report as a self-contained HTML page.
func (r *Report) Page(w io.Writer) error {
	if err := page.Execute(w, struct {
		*Report
		Picture picture
	}{r, draw(r)}); err != nil {
		return fmt.Errorf("write the drill's HTML report: %w", err)
	}
	return nil
}

// The picture's dimensions, in its own units.
const (
	pictureWidth = 1000
	left         = 150 // of the time axis
	right        = 10
	stripHeight  = 34
	stripGap     = 12
	labelHeight  = 16 // of a row of step numbers
	markWidth    = 22 // that a step's number needs
	leastGap     = 3  // steps of a series without anything that make a gap
	mostTicks    = 12
)

// picture is the timeline, laid out.
type picture struct {
	Width, Height, Left, Bottom float64
	Under                       float64 // where the times stand
	Top                         float64 // below the numbers of steps
	Labels                      []stepLabel
	Strips                      []strip
	Ticks                       []tick
}

// stepLabel is a step on the time axis.
type stepLabel struct {
	Number       int
	X, Y, TextX  float64
	Text         string
	Failed, Calm bool // Calm: it is no fault
}

type strip struct {
	Label, Region          string
	Top, Middle, Y, Height float64 // Y is that of its base line
	Path                   string
	Gaps                   []gap
	Most                   string
}

// gap is a time without an acknowledgement.
type gap struct {
	X, Width float64
	Text     string
}

type tick struct {
	X    float64
	Text string
}

// draw lays the timeline out.
func draw(r *Report) picture {
	end := 1.0
	for _, s := range r.Steps {
		end = max(end, s.Began+s.Took)
	}
	for _, l := range r.Timeline {
		end = max(end, l.Width*float64(len(l.Acknowledged)))
	}
	x := func(ms float64) float64 { return left + (pictureWidth-left-right)*ms/end }
	p := picture{Width: pictureWidth, Left: left}
	var rows []float64 // where the last number of each row ends
	for i, s := range r.Steps {
		at, row := x(s.Began), 0
		for row < len(rows) && rows[row] > at {
			row++
		}
		if row == len(rows) {
			rows = append(rows, 0)
		}
		rows[row] = at + markWidth
		verb, _, _ := strings.Cut(s.Step, " ")
		p.Labels = append(p.Labels, stepLabel{i + 1, at, float64(row*labelHeight) + labelHeight - 4, at + 3, s.Step, s.Error != "",
			!Verb(strings.TrimSuffix(verb, ":")).disturbs()})
	}
	p.Top = float64(len(rows)*labelHeight) + 4
	y := p.Top
	for _, l := range r.Timeline {
		y += stripHeight + stripGap
		p.Strips = append(p.Strips, newStrip(l, y, x))
	}
	p.Bottom = y + 4
	p.Height = p.Bottom + 22
	p.Under = p.Bottom + 16
	step := tickStep(end)
	for ms := 0.0; ms <= end; ms += step {
		p.Ticks = append(p.Ticks, tick{x(ms), time.Duration(ms * float64(time.Millisecond)).String()})
	}
	return p
}

// tickStep returns a step for the time axis that people count in, in ms.
func tickStep(end float64) float64 {
	steps := []float64{0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600}
	for _, s := range steps {
		if end/(s*1000) <= mostTicks {
			return s * 1000
		}
	}
	return 4 * 3600 * 1000
}

func newStrip(l ReportedWriters, base float64, x func(float64) float64) strip {
	out := strip{Label: l.Kind, Region: l.Region, Top: base - stripHeight, Middle: base - stripHeight/2, Y: base, Height: stripHeight}
	most, sum := 1, 0
	for _, n := range l.Acknowledged {
		most, sum = max(most, n), sum+n
	}
	out.Most = fmt.Sprintf("%.0f/s", float64(most)*1000/l.Width)
	var path strings.Builder
	empty, begun := 0, false
	// At a low rate, some steps are empty anyway.
	least := max(leastGap, 5*len(l.Acknowledged)/max(sum, 1))
	end := func(i int) {
		if from := float64(i-empty) * l.Width; begun && empty >= least {
			long := float64(empty) * l.Width
			out.Gaps = append(out.Gaps, gap{x(from), x(from+long) - x(from), "nothing for " + msText(long)})
		}
		empty = 0
	}
	fmt.Fprintf(&path, "M%.1f %.1f", x(0), base)
	for i, n := range l.Acknowledged {
		if n == 0 {
			empty++
		} else {
			end(i)
			begun = true
		}
		fmt.Fprintf(&path, "V%.1fH%.1f", base-stripHeight*float64(n)/float64(most), x(float64(i+1)*l.Width))
	}
	end(len(l.Acknowledged))
	fmt.Fprintf(&path, "V%.1fZ", base)
	out.Path = path.String()
	return out
}
