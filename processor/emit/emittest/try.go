package emittest

import (
	"github.com/watershed-db/watershed/processor/emit"
)

func trial(c *contract) {
	standby, ok := c.Opener().(emit.Trier)
	if !ok {
		c.Fatal("the opener is no emit.Trier")
	}
	spec := c.spec
	spec.Epoch = 0
	c.must(standby.Try(c.Context(), spec))
	o := c.open(c.spec)
	c.wantCursor(o, "")
	row := version(0, "x", 1)
	c.must(c.write(o, row))
	c.must(standby.Try(c.Context(), spec))
	c.must(c.send(o, "1 1 10"))
	c.want(row)
}
