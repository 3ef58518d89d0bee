package access

import (
	"context"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/watershed-db/watershed/internal/secure"
)

// Caller is who makes a call. Name, Role and Until are zero if the node does not ask.
type Caller struct {
	Name  string
	Role  secure.Role
	Teams []string
	Until time.Time // when the token or certificate ends
	// Forwards says that a node makes the call for somebody who has called that node.
	Forwards bool
}

// Caller returns who makes a call, or has logged in to the SQL port.
func (g *Guard) Caller(ctx context.Context) Caller {
	c, _ := ctx.Value(callerKey{}).(caller)
	forwards := len(metadata.ValueFromIncomingContext(ctx, byHeader)) > 0 // Admit drops it for people
	return Caller{Name: c.name, Role: c.role, Teams: c.teamNames(), Until: c.until, Forwards: forwards}
}

// Permitted lists the public methods that a caller may use, if only on some jobs or tables.
func (g *Guard) Permitted(ctx context.Context) (methods []string) {
	c, _ := ctx.Value(callerKey{}).(caller)
	for method, row := range Methods {
		if strings.HasPrefix(method, "/watershed.v1.") && (c.role == "" || g.permit(c, method, row, nil) == nil) {
			methods = append(methods, method)
		}
	}
	slices.Sort(methods)
	return methods
}
