package demo

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"html/template"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

//go:embed panel.html
var panelText string

// panelTemplate is parsed at its first use, so that other commands start no later for it.
var panelTemplate = sync.OnceValue(func() *template.Template { return template.Must(template.New("panel").Parse(panelText)) })

const (
	// priceWithin keeps a region that is down from holding up the page.
	priceWithin = 500 * time.Millisecond
	// flipWithin bounds a flip of all shards.
	flipWithin = 8 * time.Second
)

// panel shows each region's price, and after the drill lets a visitor cut, heal and flip. It implements controls.
type panel struct {
	*run
	open atomic.Bool // the drill is over

	mu  sync.Mutex // one visitor at a time changes the link
	cut bool
}

// price is a region's row of the busiest cell.
type price struct {
	Region   string
	Known    bool
	Surge    float64
	Requests int64
}

func (p *panel) html(ctx context.Context) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, priceWithin)
	defer cancel()
	// The last window that has closed: few events are still on their way to it, so linked regions show the same.
	start := windowEnd(time.Now().UnixMilli()-bound) - 2*windowSize
	prices := lists.Concurrently(p.regions, func(region string) price { return p.price(ctx, region, start) })
	p.mu.Lock()
	cut := p.cut
	p.mu.Unlock()
	var out bytes.Buffer
	err := panelTemplate().Execute(&out, map[string]any{"Open": p.open.Load(), "Cut": cut, "Doing": p.faults.status(), "Prices": prices})
	return out.Bytes(), err
}

// price reads a region's price in the window that begins at a time.
func (p *panel) price(ctx context.Context, region string, start int64) price {
	out := price{Region: region}
	cell := &watershedv1.Value{Kind: &watershedv1.Value_Text{Text: city()[0].cell()}}
	selection := &watershedv1.Selection{
		Job: jobName, FromMs: &start, ToMs: new(start + 1), OmitPoints: true,
		Key: []*watershedv1.KeyFilter{{Name: "cell", Value: cell}},
	}
	_, _ = workload.Scan(ctx, p.clients[region], selection, func(columns *watershedv1.Columns, row *watershedv1.Row) error { // a failure shows as not known
		out.read(columns.GetValues(), row.GetValues())
		return nil
	})
	return out
}

// read takes the price from a row. A visitor can replace the job by one that has no price.
func (p *price) read(names []string, values []*watershedv1.Value) {
	if surge, requests := slices.Index(names, "surge"), slices.Index(names, "requests"); surge >= 0 && requests >= 0 {
		p.Known, p.Surge, p.Requests = true, values[surge].GetFloat(), values[requests].GetInt()
	}
}

func (p *panel) press(ctx context.Context, button string) error {
	to, flips := strings.CutPrefix(button, "flip-to-")
	switch {
	case !p.open.Load():
		return errors.New("the demo's buttons work only after its failover drill has finished, and only if it was started with --keep")
	case button == "cut" || button == "heal":
		return p.setLink(ctx, button)
	case flips && slices.Contains(p.regions, to):
		return p.flip(ctx, to)
	}
	return fmt.Errorf("the demo has no button %.40q", button)
}

// setLink carries out the order cut or heal.
func (p *panel) setLink(ctx context.Context, order string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.deployment.Do(ctx, order, p.regions...); err != nil {
		return err
	}
	p.cut = order == "cut"
	p.screen.event(fmt.Sprintf("%s %s, from the console", order, strings.Join(p.regions, " and ")))
	return nil
}

func (p *panel) flip(ctx context.Context, to string) error {
	ctx, cancel := context.WithTimeout(ctx, flipWithin)
	defer cancel()
	for shard := range uint32(shards) {
		if _, err := p.clients[p.regions[0]].Flip(ctx, shard, to); err != nil && !client.IsOwner(err) {
			return fmt.Errorf("shard %d: %w", shard, err)
		}
	}
	p.screen.event(fmt.Sprintf("flip to %s, from the console", to))
	return nil
}
