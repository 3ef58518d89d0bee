package schemaregistry

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/watershed-db/watershed/internal/schema"
)

// Latest returns the latest schema of a subject. It returns nil if there is no such subject, or if that schema is unusable.
func (c *Catalog) Latest(ctx context.Context, subject string) (*schema.Schema, error) {
	const latestVersion = -1
	found, err := c.client.SchemaByVersion(ctx, subject, latestVersion)
	if response, ok := errors.AsType[*sr.ResponseError](err); ok && response.StatusCode == http.StatusNotFound {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the latest schema of subject %s: %w", subject, c.failed(err))
	}
	if err := c.LookUp(ctx, int32(found.ID)); err != nil {
		return nil, err
	}
	known, _ := c.Known(int32(found.ID))
	return known.Schema, nil
}
