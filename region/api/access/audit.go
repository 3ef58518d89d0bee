package access

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc/metadata"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/api/redact"
)

// byHeader says on whose behalf a node forwards a call.
const byHeader = nodeHeaders + "by"

// Audit begins the record of a call of an editor or operator; for other methods done is nil. Calls that are made with the
// returned context name the original caller. done writes the line, given the call's status.
func (g *Guard) Audit(ctx context.Context, method string, in any) (_ context.Context, done func(out any, err error)) {
	if !Methods[method].audited() {
		return ctx, nil
	}
	c, _ := ctx.Value(callerKey{}).(caller)
	who := cmp.Or(c.name, "unknown")
	line := []any{"who", who, "role", cmp.Or(c.role, Anybody)}
	if len(c.teams) > 0 {
		line = append(line, "teams", strings.Join(c.teamNames(), ","))
	}
	if by := metadata.ValueFromIncomingContext(ctx, byHeader); len(by) > 0 && c.role == secure.Node {
		who = printable(by[0])
		line = append(line, "for", who)
	}
	if p, ok := grpcpeer.FromContext(ctx); ok {
		line = append(line, "from", p.Addr.String())
	}
	line = append(line, "method", method[strings.LastIndexByte(method, '.')+1:], "what", describe(in))
	return metadata.AppendToOutgoingContext(ctx, byHeader, printable(who)), func(out any, err error) {
		s := status.Convert(err)
		if line = append(line, "outcome", s.Code().String()); err != nil {
			line = append(line, "error", printable(redact.Quoted(s.Message())))
		} else if name := nameIn(out); name != "" {
			line = append(line, "name", printable(name))
		}
		level := hclog.Info
		if set := g.o.Logger.GetLevel(); set == hclog.Warn || set == hclog.Error { // a quiet log keeps these lines too
			level = set
		}
		g.o.Logger.Log(level, "audit", line...)
	}
}

// maxText bounds a text in an audit line.
const maxText = 200

// printable returns the beginning of a text in ASCII, on one line.
func printable(s string) string {
	quoted := strconv.QuoteToASCII(s[:min(len(s), maxText)])
	return quoted[1 : len(quoted)-1]
}

// describe lists the fields of a request. For bytes, which are files and users' values, it gives only the length.
func describe(in any) string {
	m, ok := in.(proto.Message)
	if !ok {
		return ""
	}
	var out []string
	r := m.ProtoReflect()
	for i := range r.Descriptor().Fields().Len() {
		f := r.Descriptor().Fields().Get(i)
		if !r.Has(f) && (f.Name() != "shard" || f.HasPresence()) { // shard 0 is a shard
			continue
		}
		var value string
		switch v := r.Get(f); {
		case f.IsList():
			value = fmt.Sprintf("(%d items)", v.List().Len())
		case f.Kind() == protoreflect.BytesKind:
			value = fmt.Sprintf("(%d bytes)", len(v.Bytes()))
		case f.Kind() == protoreflect.MessageKind:
			value = "(given)"
		default:
			value = printable(v.String())
		}
		out = append(out, string(f.Name())+"="+value)
	}
	return strings.Join(out, " ")
}

// nameIn returns the name of the job, table or savepoint in a response. A request has it only inside a file.
func nameIn(out any) (name string) {
	m, ok := out.(proto.Message)
	if !ok {
		return ""
	}
	m.ProtoReflect().Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		if f.Kind() == protoreflect.MessageKind && !f.IsList() && !f.IsMap() {
			if named, ok := v.Message().Interface().(interface{ GetName() string }); ok {
				name = named.GetName()
			}
		}
		return name == ""
	})
	return name
}
