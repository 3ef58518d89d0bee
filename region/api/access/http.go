package access

import (
	"context"

	"github.com/watershed-db/watershed/internal/secure"
)

// Knows returns a status unless the caller of a request to the HTTP port has a role or a grant, or needs none. authorization holds the values of
// that header.
func (g *Guard) Knows(ctx context.Context, authorization []string) error {
	if g.id == nil {
		return nil
	}
	_, err := g.judge(ctx, httpPort, "the API over HTTP", Row{Least: secure.Monitor, On: Shared}, authorization, nil)
	return err
}
