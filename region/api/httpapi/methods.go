package httpapi

import (
	"context"
	"errors"
	"io"
	"mime"
	"net/http"
	"strings"

	"connectrpc.com/connect"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// publicServices returns the services of watershed.v1, in no order. They come from the descriptors, so a new one needs nothing here.
func publicServices() (services []protoreflect.ServiceDescriptor) {
	protoregistry.GlobalFiles.RangeFilesByPackage(watershedv1.File_watershed_v1_state_proto.Package(), func(f protoreflect.FileDescriptor) bool {
		for i := range f.Services().Len() {
			services = append(services, f.Services().Get(i))
		}
		return true
	})
	return services
}

// method is a method of the public API. Each takes one message.
type method struct{ protoreflect.MethodDescriptor }

func publicMethods() (methods []method) {
	for _, s := range publicServices() {
		for i := range s.Methods().Len() {
			methods = append(methods, method{s.Methods().Get(i)})
		}
	}
	return methods
}

// path returns the method's path, which is also its name in gRPC.
func (m method) path() string { return "/" + string(m.Parent().FullName()) + "/" + string(m.Name()) }

// message is a message of a type that is known only at run time.
type message = dynamicpb.Message

// The types of content that methods take and give, besides those of Connect.
const (
	jsonType  = "application/json"
	linesType = "application/jsonl"
)

var errNoJSON = refusal{http.StatusUnsupportedMediaType, invalidf("send the request with the header `Content-Type: application/json`, as curl --json does")}

// method returns the handler of a method.
func (a *API) method(m method) http.Handler {
	inConnect := a.connectHandler(m)
	return handler(func(w http.ResponseWriter, r *http.Request) error {
		switch kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); {
		case kind == jsonType && m.IsStreamingServer():
			return a.serveLines(w, r, m)
		case !strings.HasPrefix(kind, "application/") || kind == "application/x-www-form-urlencoded":
			return errNoJSON
		}
		inConnect.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), requestKey{}, r)))
		return nil
	})
}

// requestKey finds the request in the context that Connect passes on.
type requestKey struct{}

// connectHandler returns a handler that speaks the protocols of Connect.
func (a *API) connectHandler(m method) http.Handler {
	options := connect.WithHandlerOptions(
		connect.WithCodec(jsonCodec("json")), connect.WithCodec(jsonCodec("json; charset=utf-8")),
		connect.WithReadMaxBytes(maxBody), withGzip,
		connect.WithRequestInitializer(func(_ connect.Spec, in any) error {
			*in.(*message) = *dynamicpb.NewMessage(m.Input())
			return nil
		}))
	if m.IsStreamingServer() {
		return connect.NewServerStreamHandlerSimple(m.path(), func(ctx context.Context, in *message, out *connect.ServerStream[message]) error {
			r := ctx.Value(requestKey{}).(*http.Request)
			if err := a.stream(r.WithContext(ctx), m, in, out.Send); err != nil {
				return toConnect(ctx, err)
			}
			return nil
		}, options)
	}
	return connect.NewUnaryHandlerSimple(m.path(), func(ctx context.Context, in *message) (*message, error) {
		out := dynamicpb.NewMessage(m.Output())
		if err := callersConn(ctx).Invoke(ctx, m.path(), in, out); err != nil {
			return nil, toConnect(ctx, err)
		}
		return out, nil
	}, options)
}

// stream calls a method that answers with a stream, and gives each message to send.
func (a *API) stream(r *http.Request, m method, in *message, send func(*message) error) error {
	stream, err := callersConn(r.Context()).NewStream(r.Context(), &grpc.StreamDesc{ServerStreams: true}, m.path())
	if err != nil {
		return err
	}
	err = stream.SendMsg(in)
	for err == nil {
		out := dynamicpb.NewMessage(m.Output())
		if err = stream.RecvMsg(out); err == nil {
			err = send(out)
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	if status.Code(err) == codes.Canceled && r.Context().Err() == nil { // the node cancels a stream whose token has ended
		if _, _, refused := a.caller(r); refused != nil {
			return refused
		}
	}
	return err
}

// serveLines answers with a line of JSON for each message of a stream. Connect frames its streams in binary, which curl and jq can't read.
func (a *API) serveLines(w http.ResponseWriter, r *http.Request, m method) error {
	body, err := io.ReadAll(r.Body)
	in := dynamicpb.NewMessage(m.Input())
	if err == nil {
		err = jsonCodec("").Unmarshal(body, in)
	}
	if err != nil {
		return invalidf("unmarshal message: %v", err)
	}
	w.Header().Set("Content-Type", linesType)
	begun := false
	err = a.stream(r, m, in, func(out *message) error {
		line, err := jsonCodec("").Marshal(out)
		if err != nil {
			return err
		}
		begun = true
		return sendf(w, "{\"result\":%s}\n", line)
	})
	if err != nil && begun {
		breakOff(w, r, err)
	}
	return err
}

// breakOff ends an answer whose status is sent already. The last line says why. The connection is then cut, so that no client takes the
// answer for whole. It does not return.
func breakOff(w http.ResponseWriter, r *http.Request, err error) {
	_ = sendf(w, "{\"error\":%s}\n", errorJSON(r.Context(), err)) // the caller may have gone
	panic(http.ErrAbortHandler)
}

// jsonCodec is the JSON of Protobuf under a name. Unlike Connect's own, it refuses unknown fields: a misspelt `dry` must not make a call
// real. It names fields as the .proto files do, and writes zeros.
type jsonCodec string

func (c jsonCodec) Name() string { return string(c) }

func (jsonCodec) Marshal(m any) ([]byte, error) {
	return protojson.MarshalOptions{UseProtoNames: true, EmitDefaultValues: true}.Marshal(m.(proto.Message))
}

func (jsonCodec) Unmarshal(b []byte, m any) error {
	if len(b) == 0 {
		return nil
	}
	return protojson.Unmarshal(b, m.(proto.Message))
}
