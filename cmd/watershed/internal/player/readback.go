package player

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// slack is how long to wait for missing writes after everything should be complete: what is late is not lost.
const slack = 30 * time.Second

// Report ends the load, reads back what it wrote and judges the drill. Call it once, after Play.
func (p *Player) Report(ctx context.Context) (*drill.Report, error) {
	p.mu.Lock()
	last := p.now()
	if n := len(p.mu.history.Steps); n > 0 {
		last = p.mu.history.Steps[n-1].Ended
	}
	p.mu.Unlock()
	f := p.found
	if p.unmended != nil {
		f.Problems = append(f.Problems, p.unmended.Error())
	}
	if p.load != nil {
		defer p.load.close()
		p.o.Say("waiting for the last writes")
		p.endEvents(ctx)
		p.load.end()
		p.o.Say("reading everything back")
		p.readBack(ctx, last, &f)
	}
	p.compareSinks(ctx, &f)
	p.endGroup(ctx, &f)
	switch {
	case p.load == nil:
	case ctx.Err() == nil && hasEvidence(f):
		p.o.Say("keeping %s-* as evidence of what is wrong", p.load.prefix)
	default:
		p.load.drop(context.WithoutCancel(ctx))
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.drill.Judge(p.mu.started, &p.mu.history, f), nil
}

// endEvents lets the events go on until results come, so that a stall after the last step is measured whole.
func (p *Player) endEvents(ctx context.Context) {
	if !p.load.hasCanary() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, p.drill.Expect.Complete)
	defer cancel()
	_ = workload.Await(ctx, "", p.sent()) // the stall shows in the report
	p.record(func(h *drill.History) { h.Canary.End(p.now()) })
}

// endGroup lets the consumer group catch up, and stops it.
func (p *Player) endGroup(ctx context.Context, f *drill.Findings) {
	defer p.group.close()
	ctx, cancel := context.WithTimeout(ctx, slack)
	defer cancel()
	var err error
	f.Group, err = p.GroupResult(ctx)
	if err != nil {
		f.Problems = append(f.Problems, err.Error())
	}
}

func (l *load) hasCanary() bool { return l != nil && l.stream != nil && l.stream.applied }

func hasEvidence(f drill.Findings) bool {
	if f.Group != nil && f.Group.Lost > 0 {
		return true
	}
	return slices.ContainsFunc(f.Counts, wrong) || wrong(f.Sink) || !lists.All(f.Jobs, func(c drill.Check) bool { return c.OK })
}

// readBack reads until nothing is missing, or until that takes too long.
func (p *Player) readBack(ctx context.Context, last time.Duration, f *drill.Findings) {
	ctx, cancel := context.WithTimeout(ctx, max(last+p.drill.Expect.Complete-p.now(), 0)+slack)
	defer cancel()
	ledger := map[string]bool{}
	f.Complete = -1
	err := workload.Await(ctx, "read everything back", func() (bool, error) {
		if p.load.hasCanary() {
			if err := p.load.stream.findCopies(ctx); err != nil {
				return false, err
			}
		}
		var delivered bool
		f.Sink, delivered = p.load.countSink()
		counts, err := p.load.count(ctx, ledger)
		if err != nil {
			return false, err
		}
		f.Counts = counts
		if !delivered {
			return false, p.load.stream.closeWindows(ctx)
		}
		if slices.ContainsFunc(counts, wrong) {
			return false, nil
		}
		f.Complete = p.now() - last
		return true, nil
	})
	if p.load.hasCanary() && p.load.stream.copies.all > 0 {
		f.Warnings = append(f.Warnings, fmt.Sprintf("events that Kafka itself has stored twice, and that don't count as doubled: %d", p.load.stream.copies.all))
	}
	if err != nil && (!errors.Is(err, context.DeadlineExceeded) || f.Counts == nil) {
		f.Problems = append(f.Problems, err.Error())
	}
}

// count reads the results of all writes in every region. It adds the keys in divergence ledgers to ledger.
func (l *load) count(ctx context.Context, ledger map[string]bool) (out []drill.Count, err error) {
	for _, t := range l.tables() {
		if t.kind == valuesKind {
			if err := l.readLedgers(ctx, t.name, ledger); err != nil {
				return nil, err
			}
		}
		found, err := everywhere(l, func(c *client.Client) (map[string]string, error) { return readTable(ctx, c, t.name) })
		if err != nil {
			return nil, err
		}
		c := drill.Count{Kind: t.kind}
		for i, w := range l.writers {
			switch {
			case w.kind != t.kind:
			case t.kind == valuesKind:
				c.Values(w.acks, places(i, len(w.acks), found, ledger))
			default:
				c.Sum(w.acks, lists.Map(found, func(rows map[string]string) drill.Total {
					n, _ := strconv.Atoi(rows[strconv.Itoa(i)]) // a writer that was never counted has no entry
					return drill.Total{All: n, Distinct: -1}
				}))
			}
		}
		out = append(out, c)
	}
	if !l.hasCanary() {
		return out, nil
	}
	found, err := everywhere(l, func(c *client.Client) (map[int]drill.Total, error) { return l.stream.read(ctx, c) })
	c := drill.Count{Kind: eventsKind}
	for i, w := range l.writers {
		if w.kind == eventsKind {
			totals := lists.Map(found, func(totals map[int]drill.Total) drill.Total { return totals[i] })
			c.Sum(w.acks, l.stream.copies.without(i, totals))
		}
	}
	return append(out, c), err
}

// everywhere returns the answer of each region that holds data.
func everywhere[T any](l *load, read func(*client.Client) (T, error)) (out []T, err error) {
	for _, region := range l.player.target.Place.Data() {
		c, err := l.player.client(region)
		if err != nil {
			return nil, err
		}
		answer, err := read(c)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", region, err)
		}
		out = append(out, answer)
	}
	return out, nil
}

// places says where each of a writer's values was found. A value stands if every region has it.
func places(writer, writes int, found []map[string]string, ledger map[string]bool) []byte {
	out := make([]byte, writes)
	for n := range out {
		key := valueKey(writer, n)
		if lists.All(found, func(rows map[string]string) bool { return rows[key] == key }) {
			out[n] |= drill.Present
		}
		if ledger[key] {
			out[n] |= drill.InLedger
		}
	}
	return out
}

// readTable returns a table's values or counts as texts.
func readTable(ctx context.Context, c *client.Client, name string) (map[string]string, error) {
	rows := map[string]string{}
	err := c.Table(name).Scan(ctx, "", 0, func(v *watershedv1.TableValue) error {
		text := string(v.GetBytes())
		if v.GetCount() != nil {
			text = strconv.FormatInt(v.GetCount().GetInt(), 10)
		}
		rows[v.GetKey().GetText()] = text
		return nil
	})
	return rows, err
}

// readLedgers adds the keys that the ledgers list for a table to keys, and settles these entries. They belong to the drill,
// and ledgers list more entries once these are settled.
func (l *load) readLedgers(ctx context.Context, table string, keys map[string]bool) error {
	c, err := l.player.any()
	if err != nil {
		return err
	}
	for {
		list, err := c.Conflicts(ctx, &watershedv1.ConflictsRequest{})
		if err != nil {
			return fmt.Errorf("list the writes lost in failovers (conflicts): %w", err)
		}
		if len(list.GetMissing()) > 0 {
			return fmt.Errorf("the drill can't list the writes lost in failovers: no response from the regions %s; check that they are up", strings.Join(list.GetMissing(), ", "))
		}
		settled := 0
		for _, x := range list.GetConflicts() {
			if x.GetTable() != table {
				continue
			}
			keys[x.GetKey().GetText()] = true
			if _, err := c.DiscardConflict(ctx, x.GetId(), "written by a drill"); err != nil {
				return fmt.Errorf("discard a lost write (conflict) that the drill itself caused: %w", err)
			}
			settled++
		}
		if settled == 0 {
			return nil
		}
	}
}

// drop drops the load's tables and topics.
func (l *load) drop(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*callWithin)
	defer cancel()
	c, err := l.player.any()
	for _, t := range l.tables() {
		if err == nil {
			_, err = c.DropTable(ctx, t.name)
		}
	}
	if l.stream != nil && err == nil {
		err = l.stream.drop(ctx, c)
	}
	if err != nil {
		l.player.o.Say("%s-* could not be dropped: %v", l.prefix, err)
	}
}

func wrong(c drill.Count) bool { return c.Lost+c.Doubled > 0 }
