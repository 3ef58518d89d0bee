package access

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/api/access/internal/provider"
	"github.com/watershed-db/watershed/region/base/config"
)

// caller is the identity behind a call. It is zero for a call that is not checked.
type caller struct {
	name   string // a certificate's URI, the name in the file of tokens, or a user of the provider
	role   secure.Role
	region string // of a node
	until  time.Time
	teams  []*config.Team
	// noGroups says why the provider has told no groups, if that is known.
	noGroups string
}

type callerKey struct{}

// Relations returns another region's relation to this one.
type Relations func(region string) Relation

// nodeHeaders is the prefix of the headers that are accepted only from nodes.
const nodeHeaders = "watershed-"

// Admit authorises a gRPC call by its headers. It returns the call's context, or a status. A stream's context ends when the
// caller's token expires. Admit waits only for a token by a key that the OIDC provider may just have added.
func (g *Guard) Admit(ctx context.Context, method string, header metadata.MD, isStream bool, relations Relations) (context.Context, error) {
	if g.id == nil {
		return ctx, nil
	}
	row, known := Methods[method]
	if !known { // this code tells newer builds that an older one lacks the method
		return ctx, status.Errorf(codes.Unimplemented, "unknown method %.100q", method)
	}
	c, err := g.judge(ctx, grpcPort, method[strings.LastIndexByte(method, '.')+1:], row, header["authorization"], relations)
	if err != nil || c.role == "" {
		return ctx, err
	}
	ctx = context.WithValue(ctx, callerKey{}, c)
	if c.role == secure.Node {
		return ctx, nil
	}
	p, _ := secure.PeerOf(ctx)
	if !c.role.Includes(row.Least) {
		ctx = context.WithValue(ctx, rightsKey{}, &Rights{Least: row.Least, orDeployment: row.OrDeployment, caller: c, guard: g, peer: p})
	}
	if isStream {
		ctx = g.track(ctx, c, p, header["authorization"])
	}
	return withoutNodeHeaders(ctx, header), nil
}

func withoutNodeHeaders(ctx context.Context, header metadata.MD) context.Context {
	ofNodes := func(key string, _ []string) bool {
		return strings.HasPrefix(key, nodeHeaders)
	}
	for key := range header {
		if ofNodes(key, nil) {
			header = maps.Clone(header)
			maps.DeleteFunc(header, ofNodes)
			return metadata.NewIncomingContext(ctx, header)
		}
	}
	return ctx
}

// judge returns the caller, or why the call is refused.
func (g *Guard) judge(ctx context.Context, port, what string, row Row, authorization []string, relations Relations) (caller, error) {
	p, _ := secure.PeerOf(ctx)
	switch {
	case row.Least == Anybody:
		return caller{}, nil
	case p.Plain && g.Mode().TakesPlain():
		g.notePlain(port, p)
		return caller{}, nil
	}
	c, err := g.identify(port, p, authorization)
	if errors.Is(err, provider.ErrUnknownKey) {
		g.provider.Refresh(ctx)
		c, err = g.identify(port, p, authorization)
	}
	if err != nil {
		return c, g.refuse(port, p, codes.Unauthenticated, err)
	}
	if err := g.permit(c, what, row, relations); err != nil {
		return c, g.refuse(port, p, codes.PermissionDenied, err)
	}
	return c, nil
}

// identify returns who is behind a connection and a token. A token takes precedence over a certificate, unless that is a
// node's.
func (g *Guard) identify(port string, p secure.Peer, authorization []string) (caller, error) {
	switch {
	case p.Plain && port == httpPort:
		return caller{}, errors.New("this page needs TLS: use https, with a token or a certificate")
	case p.Plain && port == sqlPort:
		return caller{}, errors.New("the node requires TLS: connect with sslmode=verify-full, and a token as the password")
	case p.Plain:
		return caller{}, errors.New("the node requires TLS: set WATERSHED_ACCESS")
	case p.Refused != nil:
		return caller{}, p.Refused
	case len(authorization) > 0 && p.Name.Role != secure.Node:
		scheme, token, _ := strings.Cut(authorization[0], " ")
		if len(authorization) > 1 || !strings.EqualFold(scheme, "Bearer") {
			return caller{}, errors.New("expected exactly one header `authorization: Bearer TOKEN`")
		}
		return g.byToken(strings.TrimSpace(token))
	case p.Certificate == nil:
		return caller{}, errors.New("authentication is required: the call has neither a token nor a certificate. Send a token in the header `authorization: Bearer TOKEN`, or connect with a client certificate")
	}
	return g.byCertificate(p)
}

// permit returns why a row does not permit a caller.
func (g *Guard) permit(c caller, what string, row Row, relations Relations) error {
	if c.role != secure.Node {
		switch {
		case c.role.Includes(row.Least):
			return nil
		case row.Least == secure.Node:
			return fmt.Errorf("%s has the role %s; %s may be called only by nodes", c.name, c.role, what)
		case c.granted(row.Least, row.On, anyPattern), c.granted(row.OrDeployment, Deployment, anyPattern):
			return nil
		case c.role == Member && c.noGroups != "":
			return fmt.Errorf("%s has no grant for %s; %s", c.name, what, c.noGroups)
		case c.role == Member && len(c.teams) == 0:
			return fmt.Errorf("%s is in no team: add the user or one of its groups to a team in the tokens file", c.name)
		case c.role == Member:
			return fmt.Errorf("%s has no grant for %s: that call needs %s", c.name, what, row.needs())
		}
		return fmt.Errorf("%s has the role %s; %s needs %s", c.name, c.role, what, row.Least)
	}
	if c.region == g.o.Self.Region {
		return nil
	}
	relation := Holder
	if relations != nil {
		relation = relations(c.region)
	}
	if row.From&relation != 0 {
		return nil
	}
	is := map[Relation]string{Holder: "another region", Witness: "a witness", Removed: "a region that was removed", Stranger: "a region that is not a member"}
	return fmt.Errorf("the caller %s is a node of %s, and such a node may not call %s: check that all nodes agree on the deployment's regions", c.name, is[relation], what)
}

// Claims returns an error status unless the call's certificate belongs to a node of the given region and name; "" is not
// compared. Use it to check what a message claims about its sender. A node of this region may speak for another region: it
// forwards what it has checked.
func (g *Guard) Claims(ctx context.Context, region, node string) error {
	p, _ := secure.PeerOf(ctx)
	if p.Certificate == nil {
		return nil
	}
	if p.Name.Region == g.o.Self.Region {
		region = ""
	}
	if p.Name.Is(secure.Name{Region: region, Name: node}) != nil {
		return g.refuse(grpcPort, p, codes.PermissionDenied, fmt.Errorf("the caller's certificate is for %s, but the caller claims to be %.64q. Check that the calling node is configured with its own certificate", p.URI, region+node))
	}
	return nil
}

// refuse counts a refusal, logs it unless it was logged recently, and returns it as a status.
func (g *Guard) refuse(port string, p secure.Peer, code codes.Code, why error) error {
	reason := unknownCaller
	if code == codes.PermissionDenied {
		reason = notAllowed
	}
	g.counts.refused.WithLabelValues(port, reason).Inc()
	if p.Refused == nil && g.refusals.Due(port+why.Error()) { // the listener has logged a refused certificate
		g.o.Logger.Warn("a call was refused", "port", port, "from", p.Remote, "reason", why)
	}
	return status.Error(code, why.Error())
}

// stream is a long-running call of a person or a program.
type stream struct {
	caller
	peer          secure.Peer
	authorization []string
	cancel        context.CancelFunc
}

func (g *Guard) track(ctx context.Context, c caller, p secure.Peer, authorization []string) context.Context {
	s := &stream{caller: c, peer: p, authorization: authorization}
	ctx, s.cancel = context.WithCancel(ctx)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.streams[s] = struct{}{}
	context.AfterFunc(ctx, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.streams, s)
	})
	return ctx
}

// judgeStreams ends the streams whose tokens have expired, are revoked or have other rights. The client learns the reason
// when it reopens the stream.
func (g *Guard) judgeStreams() {
	g.mu.Lock()
	streams := slices.Collect(maps.Keys(g.streams))
	g.mu.Unlock()
	for _, s := range streams {
		if c, err := g.identify(grpcPort, s.peer, s.authorization); err != nil || !c.hasRightsOf(s.caller) {
			s.cancel()
		}
	}
}

func (c caller) hasRightsOf(earlier caller) bool {
	return c.role == earlier.role && slices.EqualFunc(c.teams, earlier.teams, func(a, b *config.Team) bool {
		return a == b || reflect.DeepEqual(a.Grants, b.Grants)
	})
}
