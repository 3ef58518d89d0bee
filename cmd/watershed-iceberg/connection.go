package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"

	"github.com/apache/iceberg-go/catalog"
	_ "github.com/apache/iceberg-go/catalog/rest" // the only kind of catalog
)

// connection is a client of the catalog. A new one logs in twice, so it is kept until a secret changes or a commit fails.
type connection struct {
	catalog    catalog.Catalog // nil while it is closed
	properties map[string]string
	cancel     context.CancelFunc
}

// open makes sure that there is a client with these properties.
func (c *connection) open(ctx context.Context, properties map[string]string) error {
	if c.catalog != nil && maps.Equal(properties, c.properties) {
		return nil
	}
	c.close()
	// The client may renew its token under the context that it was made with, so ctx bounds only this call.
	life, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, cancel)()
	cat, err := catalog.Load(life, "watershed", maps.Clone(properties))
	if err != nil {
		cancel()
		return fmt.Errorf("connect to the Iceberg catalog at %s: %w", properties["uri"], cmp.Or(ctx.Err(), err))
	}
	*c = connection{cat, properties, cancel}
	return nil
}

func (c *connection) close() {
	if c.catalog != nil {
		_ = c.catalog.(io.Closer).Close() // it has only idle connections
		c.cancel()
		*c = connection{}
	}
}
