// Package chart draws a Markdown table as an SVG bar chart.
package chart

import (
	"fmt"
	"html"
	"strings"
)

// Spec selects the first table that has all the named columns.
type Spec struct {
	Title  string
	Labels []string // the columns that name a row
	Series []string // the columns that are drawn, at most three
}

// The layout, in pixels.
const (
	width, margin         = 860, 16
	labelWidth, barsWidth = 360, 430
	headHeight            = 64
	barHeight, rowGap     = 11, 8
	legendWidth           = 170
)

// colors can be told apart with the common kinds of color blindness.
var colors = [...]string{"#0072b2", "#e69f00", "#8a8a8a"}

// Draw returns the chart of a Markdown page's table. It leaves out rows that lack a number in any series.
func (s Spec) Draw(page string) (string, error) {
	rows, err := s.read(page)
	if err != nil {
		return "", err
	}
	longest := 0.0
	for _, r := range rows {
		for _, v := range r.values {
			longest = max(longest, v.number)
		}
	}
	rowHeight := len(s.Series)*barHeight + rowGap
	height := headHeight + len(rows)*rowHeight + margin

	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="12">`+"\n", width, height)
	fmt.Fprintf(&b, "<title>%s</title>\n", html.EscapeString(s.Title))
	fmt.Fprintln(&b, `<rect width="100%" height="100%" fill="white"/>`)
	text(&b, margin, 24, `font-size="15" font-weight="bold"`, s.Title)
	for i, name := range s.Series {
		x := labelWidth + i*legendWidth
		bar(&b, x, 39, barHeight, colors[i])
		text(&b, x+barHeight+5, 49, `font-size="12"`, name)
	}
	for n, r := range rows {
		top := headHeight + n*rowHeight
		text(&b, labelWidth-8, top+len(s.Series)*barHeight/2+4, `text-anchor="end"`, r.label)
		for i, v := range r.values {
			y, length := top+i*barHeight, max(int(v.number/longest*barsWidth), 1)
			bar(&b, labelWidth, y, length, colors[i])
			text(&b, labelWidth+length+4, y+barHeight-2, `font-size="10"`, v.text)
		}
	}
	return b.String() + "</svg>\n", nil
}

func bar(b *strings.Builder, x, y, length int, color string) {
	fmt.Fprintf(b, `<rect x="%d" y="%d" width="%d" height="%d" fill="%s"/>`+"\n", x, y, length, barHeight-1, color)
}

func text(b *strings.Builder, x, y int, attributes, content string) {
	fmt.Fprintf(b, `<text x="%d" y="%d" %s>%s</text>`+"\n", x, y, attributes, html.EscapeString(content))
}
