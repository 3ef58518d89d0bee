package router

import (
	"net/url"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"

	"github.com/watershed-db/watershed/internal/lists"
)

// Target is an address, and who is expected there. Names and addresses pass from one node to another, so every call carries its
// Target, and any other node refuses it. An empty name stands for any. Nodes of another region are known only by their addresses.
type Target struct{ Deployment, Region, Node, Address string }

const (
	// wantedKey carries a Target with a call.
	wantedKey = "watershed-wanted"
	// pingMethod is served by nobody. A node that is the wanted one says so in its refusal, by reasonWanted,
	// which spares a caller of the previous release a second question.
	pingMethod   = "/watershed.Connection/Ping"
	reasonWanted = "the wanted node"
)

// Forwarded marks a call that another node makes or has forwarded. The node that receives it answers by itself.
const Forwarded = "watershed-forwarded"

func (t Target) encode() string {
	return strings.Join(lists.Map([]string{t.Deployment, t.Region, t.Node, t.Address}, url.QueryEscape), "/")
}

// Wanted returns whom a call is for. ok is false if it does not say, as with clients.
func Wanted(header metadata.MD) (t Target, ok bool) {
	said := header[wantedKey]
	if len(said) == 0 {
		return Target{}, false
	}
	rest := said[0]
	for _, part := range [...]*string{&t.Deployment, &t.Region, &t.Node, &t.Address} {
		*part, rest, _ = strings.Cut(rest, "/")
		if plain, err := url.QueryUnescape(*part); err == nil { // else it matches no name
			*part = plain
		}
	}
	return t, true
}

// String names the deployment, the region and the node.
func (t Target) String() string {
	return strings.TrimRight(t.Deployment+"/"+t.Region+"/"+t.Node, "/")
}

// differs returns in what a node differs from the wanted one, or "".
func (t Target) differs(from Target) string {
	switch {
	case t.Deployment != "" && t.Deployment != from.Deployment:
		return "another deployment"
	case t.Region != "" && t.Region != from.Region:
		return "another region"
	case t.Node != "" && t.Node != from.Node:
		return "another node"
	}
	return ""
}

// Receive returns the error with which the node self ends a call that is for t, or nil to serve it. other says in what this node
// differs, if it does. nodeAt returns the node of this region that has an address, or "".
func (t Target) Receive(self Target, method string, nodeAt func(address string) string) (other string, err error) {
	if method == pingMethod && t.Node == "" { // only then: its caller closes the connection after a refusal
		t.Node = nodeAt(t.Address)
	}
	if other = t.differs(self); other != "" { // the caller is not authenticated yet, so it is told no names
		return other, WithReason(codes.Unavailable, ReasonNotReached, "the address leads to %s", other)
	}
	if method == pingMethod {
		return "", errWanted
	}
	return "", nil
}

var errWanted = WithReason(codes.Unimplemented, reasonWanted, "this is the wanted node")
