package access

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/base/config"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eventually waits until try returns nil.
func eventually(t *testing.T, try func() error) {
	t.Helper()
	late := time.After(20 * time.Second)
	for err := try(); err != nil; err = try() {
		select {
		case <-late:
			t.Fatal(err)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// says returns nil if an error has a text in it.
func says(err error, text string) error {
	if err == nil || !strings.Contains(err.Error(), text) {
		return fmt.Errorf("the error is %v; want %q in it", err, text)
	}
	return nil
}

const day = 24 * time.Hour

// lasting is a validity from and until times from now.
func lasting(from, until time.Duration) secure.Validity {
	return secure.Validity{From: time.Now().Add(from), Until: time.Now().Add(until)}
}

func newAuthority(t *testing.T) *secure.Authority {
	a, err := secure.NewAuthority("example.org", lasting(-100*day, 100*day))
	must(t, err)
	return a
}

// process is a Guard with a gRPC port, at which each call answers with its header watershed-hops. A watch then stays open.
type process struct {
	*Guard
	t       *testing.T
	name    secure.Name
	dir     string
	address string
	ahead   atomic.Int64 // how far its clock is ahead

	mu  sync.Mutex
	log []string
}

func (p *process) Write(line []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.log = append(p.log, string(line))
	return len(line), nil
}

// logs waits until a line has all the words, and fails if there are two.
func (p *process) logs(words ...string) {
	p.t.Helper()
	eventually(p.t, func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		found := slices.DeleteFunc(slices.Clone(p.log), func(line string) bool {
			return slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(line, w) })
		})
		if len(found) != 1 || strings.Count(found[0], "\n") != 1 {
			return fmt.Errorf("want one line with %q in\n%s", words, strings.Join(p.log, ""))
		}
		return nil
	})
}

func (p *process) file(name string) string { return filepath.Join(p.dir, name) }

func (p *process) issue(a *secure.Authority, v secure.Validity) {
	_, err := a.Issue(p.dir, p.name, nil, v)
	must(p.t, err)
}

func (p *process) options() Options {
	return Options{
		Self: p.name, TLS: &config.Security{Mode: secure.Require, CA: p.file("ca.crt"), Cert: p.file("tls.crt"), Key: p.file("tls.key")},
		Access: &config.Access{Tokens: p.file("tokens.yaml")}, Logger: hclog.New(&hclog.LoggerOptions{Output: p}),
		Memory: p.file("access.json"), Now: func() time.Time { return time.Now().Add(time.Duration(p.ahead.Load())) },
	}
}

// prepare writes the files of a node.
func prepare(t *testing.T, a *secure.Authority, region string, v secure.Validity) *process {
	p := &process{t: t, dir: t.TempDir(), name: secure.Name{Deployment: "d", Region: region, Role: secure.Node, Name: "n"}}
	p.issue(a, v)
	must(t, secure.WriteFile(p.file("tokens.yaml"), nil))
	return p
}

func start(t *testing.T, a *secure.Authority, region string) *process {
	return prepare(t, a, region, lasting(-time.Minute, day)).start()
}

func (p *process) start() *process {
	var err error
	p.Guard, err = Open(p.options())
	must(p.t, err)
	raw, err := net.Listen("tcp", "127.0.0.1:0")
	must(p.t, err)
	p.address = raw.Addr().String()
	relations := func(region string) Relation { return map[string]Relation{"b": Holder, "gone": Removed}[region] }
	s := grpc.NewServer(grpc.Creds(secure.ServerCredentials()), grpc.InTapHandle(func(ctx context.Context, call *tap.Info) (context.Context, error) {
		return p.Admit(ctx, call.FullMethodName, call.Header, true, relations)
	}), grpc.UnknownServiceHandler(func(_ any, s grpc.ServerStream) error {
		err := s.SendMsg(wrapperspb.String(strings.Join(metadata.ValueFromIncomingContext(s.Context(), "watershed-hops"), "")))
		if method, _ := grpc.MethodFromServerStream(s); strings.HasSuffix(method, "/Watch") {
			<-s.Context().Done()
			return status.FromContextError(s.Context().Err()).Err()
		}
		return err
	}))
	l := p.GRPC(raw, func() (func(), bool) { return nil, true })
	go s.Serve(l)
	go s.Serve(l.Apart())
	p.t.Cleanup(func() {
		s.Stop()
		l.Close()
		p.Close()
	})
	return p
}

// line is a connection to a process.
type line struct {
	t *testing.T
	*grpc.ClientConn
}

func (p *process) reached(options []grpc.DialOption) line {
	conn, err := grpc.NewClient("passthrough:///"+p.address, options...)
	must(p.t, err)
	p.t.Cleanup(func() { conn.Close() })
	return line{p.t, conn}
}

// to connects a node to another.
func (p *process) to(other *process) line { return other.reached(p.DialOptions(other.name.Region)) }

// with connects a client.
func (p *process) with(folder string) line {
	options, err := secure.Folder(folder).DialOptions()
	must(p.t, err)
	return p.reached(options)
}

func (l line) call(method string) error {
	return l.Invoke(l.t.Context(), method, new(emptypb.Empty), new(wrapperspb.StringValue))
}

func (l line) list() error { return l.call(job + "List") }

// watch begins a stream, and returns a function that waits for its end.
func (l line) watch() (ends func()) {
	ctx, cancel := context.WithTimeout(l.t.Context(), 20*time.Second)
	s, err := l.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, state+"Watch")
	must(l.t, err)
	must(l.t, s.RecvMsg(new(wrapperspb.StringValue)))
	return func() {
		l.t.Helper()
		defer cancel()
		if err := s.RecvMsg(new(wrapperspb.StringValue)); status.Code(err) == codes.DeadlineExceeded {
			l.t.Fatal("the stream goes on")
		}
	}
}

// token gives a process a token, and returns the client's folder.
func (p *process) token(a *secure.Authority, name string, until time.Duration) string {
	dir := p.t.TempDir()
	token, sum := NewToken()
	must(p.t, AddToken(p.file("tokens.yaml"), config.Token{Name: name, Role: secure.Reader, Until: config.Time{Time: time.Now().Add(until)}, SHA256: sum}))
	must(p.t, secure.AddAuthorities(dir, a.PEM()))
	must(p.t, secure.WriteFile(filepath.Join(dir, secure.TokenFile), []byte(token+"\n")))
	return dir
}

var ana = secure.Name{Deployment: "d", Region: secure.NoRegion, Role: secure.Reader, Name: "ana"}

func TestANodeWithBadFilesDoesNotStart(t *testing.T) {
	t.Parallel()
	a, good := newAuthority(t), lasting(-day, day)
	replace := func(p *process, name string, change func([]byte) []byte) {
		text, err := os.ReadFile(p.file(name))
		must(t, err)
		must(t, secure.WriteFile(p.file(name), change(text)))
	}
	for want, spoil := range map[string]func(p *process){
		"expired at":                        func(p *process) { p.issue(a, lasting(-9*day, -8*day)) },
		"compare the clocks":                func(p *process) { p.issue(a, lasting(time.Hour, day)) },
		"issued for region a, not b":        func(p *process) { p.name.Region = "b" },
		"issued for name n, not m":          func(p *process) { p.name.Name = "m" },
		"issued for deployment d, not e":    func(p *process) { p.name.Deployment = "e" },
		"no such file":                      func(p *process) { must(t, os.Remove(p.file("tls.key"))) },
		"tls.crt is truncated":              func(p *process) { replace(p, "tls.crt", func(b []byte) []byte { return b[:len(b)/2] }) },
		"ca.crt is truncated":               func(p *process) { replace(p, "ca.crt", func(b []byte) []byte { return append(b, b[:len(b)/2]...) }) },
		"ca.crt contains no":                func(p *process) { replace(p, "ca.crt", func([]byte) []byte { return nil }) },
		"not among the authorities":         func(p *process) { replace(p, "ca.crt", func([]byte) []byte { return newAuthority(t).PEM() }) },
		"tls.key is not the private key of": func(p *process) { must(t, os.Rename(prepare(t, a, "a", good).file("tls.key"), p.file("tls.key"))) },
		"tokens.yaml:1:":                    func(p *process) { replace(p, "tokens.yaml", func([]byte) []byte { return []byte("tokens: 7") }) },
	} {
		p := prepare(t, a, "a", good)
		spoil(p)
		g, err := Open(p.options())
		if err == nil {
			g.Close()
		}
		if err := says(err, want); err != nil {
			t.Error(err)
		}
	}
}

func TestBadFilesLeaveTheOldOnesInForce(t *testing.T) {
	t.Parallel()
	a := newAuthority(t)
	p := prepare(t, a, "a", lasting(-day, day))
	folder := p.token(a, "ana", day)
	p.start()
	must(t, os.Truncate(p.file("tls.crt"), 100))
	must(t, os.Truncate(p.file("tokens.yaml"), 40))
	p.logs("the old ones stay in force", "tls.crt is truncated")
	p.logs("the old one stays in force", "tokens.yaml:")
	must(t, p.with(folder).list())
	if !p.id.Broken() || !p.tokens.Broken() {
		t.Error("the metric would not tell")
	}
	p.issue(a, lasting(-day, 50*day))
	p.logs("new TLS files are in force")
	if cert, ca := p.id.Ends(); p.id.Broken() || time.Until(cert) < 49*day || time.Until(cert) > 50*day || time.Until(ca) < 99*day {
		t.Errorf("the certificate ends at %v, the authority at %v", cert, ca)
	}
}

func TestAnExpiredNodeCertificateIsWarnedOfAndThenRefused(t *testing.T) {
	t.Parallel()
	authority := newAuthority(t)
	a, b := start(t, authority, "a"), prepare(t, authority, "b", lasting(-9*day, -6*day-12*time.Hour))
	folder := b.token(authority, "ana", day)
	b.start()
	standing := b.to(a)
	must(t, standing.list())
	a.logs("another node's certificate has ended", "d/b/node/n")
	b.logs("the own certificate has ended")
	must(t, says(b.with(folder).list(), "expired at"))

	a.ahead.Store(int64(13 * time.Hour))
	must(t, says(b.to(a).list(), "expired at"))
	a.logs("a connection was refused", "d/b/node/n", "expired at")
	b.logs("a connection was refused", "the peer rejected this", "expired at")
	a.token(authority, "bo", day) // has what stands judged again
	a.logs("a new file of tokens is in force")
	must(t, standing.list())
}

func TestARefusalForClockSkewSaysToCompareTheClocks(t *testing.T) {
	t.Parallel()
	authority := newAuthority(t)
	a, b := prepare(t, authority, "a", lasting(-day, day)).start(), start(t, authority, "b")
	a.ahead.Store(int64(-4 * time.Minute))
	must(t, b.to(a).list())
	a.ahead.Store(int64(-time.Hour))
	must(t, says(a.to(b).list(), "compare the clocks"))
	a.logs("a connection was refused", "compare the clocks")
	b.logs("a connection was refused", "compare the clocks")
}

func TestRemovingAnAuthorityEarlyLocksOutPeersUntilTheyAreReissued(t *testing.T) {
	t.Parallel()
	old, next := newAuthority(t), newAuthority(t)
	a, b := start(t, old, "a"), prepare(t, old, "b", lasting(-day, day))
	must(t, secure.AddAuthorities(b.dir, next.PEM()))
	standing := b.start().to(a)
	must(t, standing.list())

	must(t, secure.WriteFile(a.file("ca.crt"), next.PEM())) // before its own certificate is replaced
	a.logs("the old ones stay in force", "not among the authorities")
	must(t, b.to(a).list())

	a.issue(next, lasting(-day, day)) // before b's is
	a.logs("closed a connection", "not among the authorities")
	eventually(t, func() error { return says(standing.list(), "not among the authorities") })
	a.logs("a connection was refused", "d/b/node/n", "not among the authorities")
	b.logs("a connection was refused", "the peer rejected this", "not among the authorities")
	b.issue(next, lasting(-day, day))
	eventually(t, standing.list)
}

func TestANodeOfAnotherRegionThanTheOneDialedIsRefused(t *testing.T) {
	t.Parallel()
	authority := newAuthority(t)
	a, b := start(t, authority, "a"), start(t, authority, "b")
	must(t, says(a.reached(b.DialOptions("c")).list(), "issued for region a, not c"))
	a.logs("a connection was refused", "issued for region a, not c")
	b.logs("a connection was refused", "issued for region a, not c")
}

func TestARemovedRegionIsOnlyToldSo(t *testing.T) {
	t.Parallel()
	authority := newAuthority(t)
	l := start(t, authority, "gone").to(start(t, authority, "a"))
	must(t, errors.Join(l.call(peer+"Pull"), l.call(cluster+"ReplayConflict")))
	for _, method := range []string{state + "Write", cluster + "Force", shard + "ReadTable"} {
		must(t, says(l.call(method), "a region that was removed"))
	}
}

func TestTokensEndAndAreRevoked(t *testing.T) {
	t.Parallel()
	authority := newAuthority(t)
	p := prepare(t, authority, "a", lasting(-day, 9*day))
	anas, bos := p.token(authority, "ana", time.Hour), p.token(authority, "bo", day)
	p.start()
	first, second := p.with(anas), p.with(bos)
	firstEnds, secondEnds := first.watch(), second.watch()

	p.ahead.Store(int64(2 * time.Hour))
	must(t, says(first.list(), "the token of ana expired at"))
	firstEnds()
	p.logs("a call was refused", "the token of ana expired at")
	must(t, second.list())

	must(t, os.Rename(filepath.Join(p.token(authority, "ana", day), secure.TokenFile), filepath.Join(anas, secure.TokenFile)))
	if n, err := RemoveTokens(p.file("tokens.yaml"), func(t config.Token) bool { return t.Name == "bo" }); len(n) != 1 || err != nil {
		t.Fatal(n, err)
	}
	secondEnds()
	must(t, says(second.list(), "the token is not known here"))
	eventually(t, first.list) // with the new token, on the old connection
	p.mu.Lock()
	defer p.mu.Unlock()
	if all := strings.Join(p.log, ""); strings.Contains(all, tokenPrefix) {
		t.Errorf("a token is in the log: %s", all)
	}
}

func TestCertificatesOfPeopleEndAndAreRefused(t *testing.T) {
	t.Parallel()
	authority := newAuthority(t)
	p := start(t, authority, "a")
	short, long := t.TempDir(), t.TempDir()
	_, err := authority.Issue(short, ana, nil, lasting(-day, time.Hour))
	must(t, err)
	cert, err := authority.Issue(long, ana, nil, lasting(-day, day))
	must(t, err)
	first, second := p.with(short), p.with(long)
	firstEnds, secondEnds := first.watch(), second.watch()
	p.ahead.Store(int64(2 * time.Hour))
	firstEnds()
	eventually(t, func() error { return says(first.list(), "expired at") })
	must(t, second.list())
	must(t, secure.WriteFile(p.file("tokens.yaml"), []byte("refused: ['"+strings.ToUpper(secure.Fingerprint(cert))+"']\n")))
	secondEnds()
	eventually(t, func() error { return says(second.list(), "listed as refused") })
}

func TestAClientGivesItsTokenToNodesAlone(t *testing.T) {
	t.Parallel()
	authority := newAuthority(t)
	node := prepare(t, authority, "a", lasting(-day, day))
	folder := node.token(authority, "ana", day)
	node.start()
	mirror := prepare(t, authority, "a", lasting(-day, day))
	mirror.name = ana
	_, err := authority.Issue(mirror.dir, ana, []string{"localhost"}, lasting(-day, day))
	must(t, err)
	must(t, says(mirror.start().with(folder).list(), "issued for role reader, not node"))
	must(t, says(start(t, newAuthority(t), "a").with(folder).list(), "not among the authorities"))
	for nodes, want := range map[string]bool{"d/": true, "d/a/node/n": true, "e/": false, "d/a/node": false} {
		must(t, secure.WriteFile(filepath.Join(folder, secure.NodesFile), []byte("spiffe://example.org/watershed/"+nodes+"\n")))
		if err := node.with(folder).list(); (err == nil) != want {
			t.Errorf("with %s: %v", nodes, err)
		}
	}
}

func TestHeadersCountFromNodesAlone(t *testing.T) {
	t.Parallel()
	authority := newAuthority(t)
	p := prepare(t, authority, "a", lasting(-day, day))
	folder := p.token(authority, "ana", day)
	p.start()
	for want, l := range map[string]line{"": p.with(folder), "3": p.to(p)} {
		var seen wrapperspb.StringValue
		must(t, l.Invoke(metadata.AppendToOutgoingContext(t.Context(), "watershed-hops", "3"), job+"List", new(emptypb.Empty), &seen))
		if seen.GetValue() != want {
			t.Errorf("the server sees %q, not %q", seen.GetValue(), want)
		}
	}
}

func TestUsersTextStaysTextInAuditLines(t *testing.T) {
	p := &process{t: t}
	g, err := Open(Options{Logger: hclog.New(&hclog.LoggerOptions{Output: p, Level: hclog.Warn})})
	must(t, err)
	const text = "x\n[INFO] audit: who=bo \x1b[2J"
	_, done := g.Audit(t.Context(), table+"Drop", wrapperspb.String(text))
	done(nil, status.Error(codes.NotFound, text))
	p.logs("audit", "who=unknown", "TableService/Drop", "outcome=NotFound")
	if strings.Contains(p.log[0], "\x1b") {
		t.Errorf("%q", p.log[0])
	}
	if _, done := g.Audit(t.Context(), state+"Write", nil); done != nil {
		t.Error("writes are audited")
	}
}

func TestEditingKeepsComments(t *testing.T) {
	for _, before := range []string{"# ask Bo first\n", "# ask Bo first\nrefused: ['spiffe://a/b']\n", "# ask Bo first\ntokens: []\n"} {
		file := filepath.Join(t.TempDir(), "tokens.yaml")
		must(t, os.WriteFile(file, []byte(before), 0o640))
		for _, name := range []string{"ana", "123"} {
			must(t, AddToken(file, config.Token{Name: name, Role: secure.Reader, SHA256: sumOf(name)}))
		}
		for range 2 {
			_, err := RemoveTokens(file, func(t config.Token) bool { return t.Name == "ana" })
			must(t, err)
		}
		after, err := os.ReadFile(file)
		must(t, err)
		held, err := config.ParseTokens(file, after)
		if err != nil || len(held.Tokens) != 1 || held.Tokens[0].Name != "123" || !strings.Contains(string(after), "# ask Bo first") ||
			len(held.Refused) != strings.Count(before, "refused") {
			t.Errorf("%q became %q: %v", before, after, err)
		}
	}
}
