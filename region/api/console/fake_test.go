package console

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"

	"golang.org/x/net/html"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/jepsen/browser"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/httpapi"
)

func TestMain(m *testing.M) {
	defer browser.Close()
	m.Run()
}

// fake is a node's API that gives prepared answers, with a console in front of it. Methods are named as in "ClusterService/Flip".
type fake struct {
	t       testing.TB
	console http.Handler

	mu      sync.Mutex
	token   string // that a request needs; "": none
	answers map[string]func(in proto.Message) (proto.Message, error)
	calls   map[string][]proto.Message
}

// newFake returns a deployment of three regions and a witness, to a caller who may do everything.
func newFake(t testing.TB) *fake {
	f := &fake{t: t, answers: map[string]func(proto.Message) (proto.Message, error){}, calls: map[string][]proto.Message{}}
	f.console = New(Node{Deployment: "rides", Region: "us-east", ID: "us-east-0", GRPC: "10.0.0.1:7401"}, f.caller)
	who := &watershedv1.CallerResponse{Name: "ops", Role: "operator"}
	for _, a := range actions {
		who.Methods = append(who.Methods, a.method)
	}
	f.answer("OverviewService/Caller", who)
	f.answer("OverviewService/Readiness", &watershedv1.ReadinessResponse{})
	f.show(healthy(8))
	return f
}

func (f *fake) caller(r *http.Request) (context.Context, grpc.ClientConnInterface, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.token != "" && strings.Join(httpapi.Authorization(r), "") != "Bearer "+f.token {
		return nil, nil, status.Error(codes.Unauthenticated, "the token is not known")
	}
	return r.Context(), f, nil
}

func (f *fake) require(token string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.token = token
}

func (f *fake) handle(method string, answer func(in proto.Message) (proto.Message, error)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.answers[method] = answer
}

func (f *fake) answer(method string, out proto.Message) {
	out = proto.Clone(out)
	f.handle(method, func(proto.Message) (proto.Message, error) { return out, nil })
}

func (f *fake) fail(method string, code codes.Code, text string) {
	f.handle(method, func(proto.Message) (proto.Message, error) { return nil, status.Error(code, text) })
}

// called returns the requests that a method has got.
func (f *fake) called(method string) []proto.Message {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.calls[method]
}

func (f *fake) Invoke(_ context.Context, method string, in, out any, _ ...grpc.CallOption) error {
	method = strings.TrimPrefix(method, "/watershed.v1.")
	f.mu.Lock()
	f.calls[method] = append(f.calls[method], in.(proto.Message))
	answer := f.answers[method]
	f.mu.Unlock()
	if answer == nil {
		return status.Errorf(codes.Unimplemented, "the fake has no %s", method)
	}
	m, err := answer(in.(proto.Message))
	if err == nil {
		proto.Merge(out.(proto.Message), m)
	}
	return err
}

func (f *fake) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, status.Error(codes.Unimplemented, "the fake has no streams")
}

// reply is an answer of the console.
type reply struct {
	*http.Response
	html string
	root *html.Node
}

func (f *fake) get(path string) reply { return f.send(httptest.NewRequest(http.MethodGet, path, nil)) }

func (f *fake) post(path string, form url.Values) reply {
	r := httptest.NewRequest(http.MethodPost, path, strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return f.send(r)
}

func (f *fake) send(r *http.Request) reply {
	w := httptest.NewRecorder()
	f.console.ServeHTTP(w, r)
	out := reply{Response: w.Result()}
	body, _ := io.ReadAll(out.Body)
	out.html = string(body)
	out.root, _ = html.Parse(strings.NewReader(out.html))
	if out.StatusCode == http.StatusInternalServerError {
		f.t.Fatalf("%s: %s", r.URL, body)
	}
	return out
}

func attribute(n *html.Node, name string) (string, bool) {
	for _, a := range n.Attr {
		if a.Key == name {
			return a.Val, true
		}
	}
	return "", false
}

// text returns the text of the element with an id, with single spaces.
func (r reply) text(id string) string {
	var words strings.Builder
	for n := range r.root.Descendants() {
		if has, _ := attribute(n, "id"); has == id {
			for d := range n.Descendants() {
				if d.Type == html.TextNode {
					words.WriteString(d.Data + " ")
				}
			}
		}
	}
	return strings.Join(strings.Fields(words.String()), " ")
}

// buttons returns the addresses of the page's actions.
func (r reply) buttons() (paths []string) {
	for n := range r.root.Descendants() {
		if path, _ := attribute(n, "href"); strings.HasPrefix(path, actionPath("")) {
			paths = append(paths, path)
		}
	}
	return paths
}

// expect fails the test unless the reply has a status, and the element with an id holds each text.
func (r reply) expect(t testing.TB, code int, id string, texts ...string) {
	t.Helper()
	if r.StatusCode != code {
		t.Errorf("the status is %d, want %d: %s", r.StatusCode, code, r.text("main"))
	}
	for _, text := range texts {
		if got := r.text(id); !strings.Contains(got, text) {
			t.Errorf("#%s lacks %q: %s", id, text, fmt.Sprintf("%.2000s", got))
		}
	}
}
