// Package staging brings another region's state into a shard. The state goes through the shard's own log, chunk by chunk,
// into a copy beside the current state. It serves an origin's cells, the tables that all regions write, and owned tables.
package staging

import (
	"context"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/region/shard"
)

// abandonWithin bounds the proposal that drops a copy.
const abandonWithin = time.Second

// Propose makes a shard apply a command.
type Propose func(context.Context, shard.Command) (shard.Result, error)

// Copy is a copy that is being filled. Its user makes the commands, which depend on what is copied.
type Copy struct {
	Number uint32 // given by the shard
	Chunks uint32 // added so far, which is the number of the next one

	propose Propose
}

// Begin opens a copy with the command begin. The shard drops one of the same kind that is still open.
func Begin(ctx context.Context, propose Propose, begin shard.Command) (*Copy, error) {
	res, err := propose(ctx, begin)
	if err != nil {
		return nil, err
	}
	if res.Code != shard.Applied { // only then has the shard given a number
		return nil, fmt.Errorf("begin a copy: %v %s", res.Code, res.Reason)
	}
	return &Copy{Number: res.Copy, propose: propose}, nil
}

// Add adds a chunk, which names c.Number and c.Chunks.
func (c *Copy) Add(ctx context.Context, chunk shard.Command) error {
	err := c.do(ctx, fmt.Sprintf("stage chunk %d", c.Chunks), chunk)
	if err == nil {
		c.Chunks++
	}
	return err
}

// Switch puts the copy in force.
func (c *Copy) Switch(ctx context.Context, command shard.Command) error {
	return c.do(ctx, "switch to the copy", command)
}

// Abandon drops the copy, even if ctx has ended. If that fails, the next Begin drops it.
func (c *Copy) Abandon(ctx context.Context, command shard.Command) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abandonWithin)
	defer cancel()
	return c.do(ctx, "abandon the copy", command)
}

// do proposes a command, and fails unless it is accepted.
func (c *Copy) do(ctx context.Context, what string, command shard.Command) error {
	res, err := c.propose(ctx, command)
	if err == nil && !res.Code.Accepted() {
		err = fmt.Errorf("%s: %v %s", what, res.Code, res.Reason)
	}
	return err
}
