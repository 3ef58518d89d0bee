package valkey

import (
	"context"
	"crypto/rand"
	_ "embed" // for the scripts
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/valkey-io/valkey-go"

	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
)

var (
	//go:embed open.lua
	openText string
	//go:embed write.lua
	writeText string

	openScript, writeScript = valkey.NewLuaScript(openText), valkey.NewLuaScript(writeText)
)

// A server answers nobody else while it runs a script, so a call ends at callRows rows, or at the row that passes callBytes.
const (
	callRows  = 200
	callBytes = emit.BufferBytes
)

// idleBytes bounds the buffer that an outlet keeps between transactions, when nobody counts it.
const idleBytes = 64 << 10

// errLost says that the server lacks writes that it had acknowledged.
var errLost = fmt.Errorf("%w: the Valkey server was restarted or emptied, has evicted keys, or has failed over to a replica. Missing rows are written again automatically, if they are within the job's `retention`", emit.ErrLost)

// outlet writes the rows of one generation and shard.
type outlet struct {
	*layout
	conn *connection // nil when closed

	token   string
	serial  uint64 // how many calls the head has counted. It has fewer if the server has lost some
	evicted string // the server's count of evicted keys at the opening
	cursor  string

	// The rows that wait for a call: name, rank, JSON and alias of each, and where these end.
	text []byte
	ends []int
}

func (o *outlet) open(ctx context.Context) (err error) {
	if o.spec.Epoch != 0 {
		o.evicted, err = o.conn.inspect(ctx)
		if err != nil {
			return err
		}
	}
	o.token = rand.Text()
	answer, err := o.run(ctx, openScript, []string{o.spec.Region, o.token, o.epoch(), flag(o.spec.NeedsOwnTarget()), o.evicted, flag(o.spec.FencesOthers())})
	if err != nil {
		return err
	}
	o.cursor = answer[1]
	o.serial, err = strconv.ParseUint(answer[len(answer)-1], 10, 64)
	return err
}

// epoch returns the outlet's as the head has it, or "" if it does not heed those of other regions.
func (o *outlet) epoch() string {
	if o.spec.Epoch == 0 || o.spec.EveryRegion() {
		return ""
	}
	return string(appendDigits(nil, o.spec.Epoch, 20))
}

func flag(set bool) string {
	if set {
		return "1"
	}
	return ""
}

// run runs a script, and turns its refusals into errors. An answer has a word and at least one value.
func (o *outlet) run(ctx context.Context, script *valkey.Lua, args []string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	answer, err := script.Exec(ctx, o.conn.client, []string{o.head()}, args).AsStrSlice()
	if err != nil {
		return nil, o.conn.failed(err)
	}
	if len(answer) < 2 {
		return nil, fmt.Errorf("internal error: unexpected response from the Valkey server: the sink's Lua script returned %d values, want at least 2", len(answer))
	}
	switch answer[0] {
	case "epoch":
		epoch, err := strconv.ParseUint(answer[1], 10, 64)
		if err != nil {
			return nil, fmt.Errorf("invalid epoch in Valkey key %s: %w", o.head(), err)
		}
		return nil, &emit.EpochError{Epoch: epoch}
	case "taken":
		return nil, emit.TargetTaken(answer[1])
	case "lost":
		return nil, errLost
	case "fenced":
		return nil, fmt.Errorf("%w: another sink writer has taken over, so this one can't commit: Valkey key %s has that writer's fencing token. No action is needed unless this repeats", emit.ErrFenced, o.head())
	}
	return answer, nil
}

// Cursors implements emit.Outlet. A server without a cursor may have lost it, so that is the same as one that was set back.
func (o *outlet) Cursors(context.Context) ([]string, error) { return []string{o.cursor}, nil }

// OtherCursors implements emit.Neighbors.
func (o *outlet) OtherCursors(ctx context.Context) (cursors []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	head, err := o.conn.client.Do(ctx, o.conn.client.B().Hgetall().Key(o.head()).Build()).AsStrMap()
	if err != nil {
		return nil, o.conn.failed(err)
	}
	for field, cursor := range head {
		if region, ok := strings.CutPrefix(field, "cursor "); ok && region != o.spec.Region {
			cursors = append(cursors, cursor)
		}
	}
	return cursors, nil
}

// Write implements emit.Outlet.
func (o *outlet) Write(ctx context.Context, rows []rows.Row) error {
	for i := range rows {
		row := &rows[i]
		if emit.IsSweep(row) {
			return o.sweep(ctx, row)
		}
		o.part(o.appendName(o.text, row))
		o.part(o.appendRank(o.text, row))
		o.part(o.appendRow(o.text, row))
		o.part(o.appendAlias(o.text, row))
		if len(o.ends) >= 4*callRows || len(o.text) >= callBytes {
			if _, err := o.call(ctx, "", sweepStep{}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (o *outlet) part(text []byte) { o.text, o.ends = text, append(o.ends, len(text)) }

// sweepStep is what a call has to sweep: the rows below a rank, in the windows after a time, after the name of one that stays.
type sweepStep struct{ rank, after, bookmark string }

func (o *outlet) sweep(ctx context.Context, row *rows.Row) error {
	step := sweepStep{rank: string(o.appendRank(nil, row)), after: string(appendTime(nil, time.UnixMilli(row.Sweep)))}
	for {
		answer, err := o.call(ctx, "", step)
		if err != nil || answer[0] != "more" {
			return err
		}
		step.bookmark = answer[1]
		if o.spec.Steps != nil {
			o.spec.Steps.Step()
		}
	}
}

// call writes the rows that wait, then a step of a sweep, and last a cursor. The last two may be empty.
func (o *outlet) call(ctx context.Context, cursor string, sweep sweepStep) ([]string, error) {
	token, serial, kept := o.token, o.serial, 0
	if o.earlier {
		kept = keptWindows
	}
	args := append(make([]string, 0, 16+len(o.ends)), o.spec.Region, token, strconv.FormatUint(serial, 10), o.epoch(), cursor,
		strconv.FormatInt(o.sink.TTL, 10), flag(o.global), flag(o.sessions), strconv.Itoa(kept), o.swept(), sweep.rank, sweep.after, sweep.bookmark)
	text, from := string(o.text), 0
	for _, end := range o.ends {
		args, from = append(args, text[from:end]), end
	}
	o.text, o.ends = o.text[:0], o.ends[:0]
	o.serial++
	return o.run(ctx, writeScript, args)
}

// Commit implements emit.Outlet.
func (o *outlet) Commit(ctx context.Context, cursor string) error {
	evicted, err := o.conn.inspect(ctx)
	if err != nil {
		return err
	}
	if evicted != o.evicted {
		return errLost
	}
	if _, err := o.call(ctx, cursor, sweepStep{}); err != nil {
		return err
	}
	o.cursor = cursor
	if cap(o.text) > idleBytes {
		o.text = nil
	}
	return nil
}

// Close implements emit.Outlet.
func (o *outlet) Close() {
	if o.conn != nil {
		o.conn.release()
		o.conn = nil
	}
}
