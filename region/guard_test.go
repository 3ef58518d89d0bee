package region

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/proto/client"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/node/backup"
)

// issuer has the authority, the certificates and the tokens of a deployment, and what its nodes have logged.
type issuer struct {
	t         *testing.T
	dir       string
	authority *secure.Authority
	mode      secure.Mode // of the nodes that start next

	mu  sync.Mutex
	log strings.Builder
}

func newIssuer(t *testing.T, mode secure.Mode) *issuer {
	s := &issuer{t: t, dir: t.TempDir(), mode: mode}
	s.authority = s.newAuthority()
	s.must(secure.WriteFile(s.tokens(), nil))
	return s
}

func (s *issuer) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *issuer) newAuthority() *secure.Authority {
	a, err := secure.NewAuthority("example.org", secure.ValidFor(time.Hour))
	s.must(err)
	return a
}

func (s *issuer) tokens() string { return filepath.Join(s.dir, "tokens.yaml") }

func (s *issuer) Write(line []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Write(line)
}

// logged counts the lines of all nodes that have all the words.
func (s *issuer) logged(words ...string) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for line := range strings.Lines(s.log.String()) {
		if !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(line, w) }) {
			n++
		}
	}
	return n
}

func (s *issuer) awaitLines(n int, words ...string) {
	s.t.Helper()
	until(s.t, fmt.Sprintf("%d lines with %q", n, words), func(context.Context) error {
		if s.logged(words...) < n {
			s.mu.Lock()
			defer s.mu.Unlock()
			return errors.New(s.log.String())
		}
		return nil
	})
}

// certificate makes a certificate, and returns its folder.
func (s *issuer) certificate(name secure.Name) string {
	dir := filepath.Join(s.dir, strings.Join([]string{name.Deployment, name.Region, string(name.Role), name.Name}, "-"))
	_, err := s.authority.Issue(dir, name, nil, secure.ValidFor(time.Hour))
	s.must(err)
	return dir
}

func nodeName(region, node string) secure.Name {
	return secure.Name{Deployment: "test", Region: region, Role: secure.Node, Name: node}
}

// token makes a token, and returns its folder.
func (s *issuer) token(name string, role secure.Role, teams ...string) string {
	dir := filepath.Join(s.dir, name)
	token, sum := access.NewToken()
	s.must(access.AddToken(s.tokens(), config.Token{Name: name, Role: role, Teams: teams, Until: config.Time{Time: time.Now().Add(time.Hour)}, SHA256: sum}))
	s.must(secure.AddAuthorities(dir, s.authority.PEM()))
	s.must(secure.WriteFile(filepath.Join(dir, secure.TokenFile), []byte(token)))
	return dir
}

func securityOf(dir string, mode secure.Mode) *config.Security {
	return &config.Security{Mode: mode, CA: dir + "/ca.crt", Cert: dir + "/tls.crt", Key: dir + "/tls.key"}
}

// adjust gives a node that starts its certificate.
func (s *issuer) adjust(o *Options) {
	c := &o.Config
	o.Logger = hclog.New(&hclog.LoggerOptions{Name: c.Region + "-" + c.Node, Output: s})
	if s.mode != secure.Unset {
		c.TLS, c.Access = securityOf(s.certificate(nodeName(c.Region, c.Node)), s.mode), &config.Access{Tokens: s.tokens()}
	}
}

// dial connects with a folder, or in plain text for "".
func (s *issuer) dial(folder, address string) *grpc.ClientConn {
	options := []grpc.DialOption{grpc.WithTransportCredentials(insecure.NewCredentials())}
	var err error
	if folder != "" {
		options, err = secure.Folder(folder).DialOptions()
		s.must(err)
	}
	conn, err := grpc.NewClient("passthrough:///"+address, options...)
	s.must(err)
	s.t.Cleanup(func() { conn.Close() })
	return conn
}

func (s *issuer) client(folder string, clusters ...*cluster) *client.Client {
	var addresses []string
	for _, c := range clusters {
		for _, n := range c.config.Nodes {
			addresses = append(addresses, n.GRPC)
		}
	}
	c, err := client.New(addresses, client.WithAccess(folder), client.WithPatience(patience))
	s.must(err)
	s.t.Cleanup(func() { c.Close() })
	return c
}

// newGuarded starts region a with one node that requires TLS. It knows of a region b and a witness w, which never answer.
func newGuarded(t *testing.T, s *issuer) *cluster {
	silent := listen(t, "127.0.0.1:0")
	t.Cleanup(func() { silent.Close() })
	away := []string{silent.Addr().String()}
	return newClustersWith(t, 1, 1, func(o *Options) {
		s.adjust(o)
		o.Config.Regions = append(slices.Clone(o.Config.Regions), config.Region{Name: "b", Member: 2, GRPC: away},
			config.Region{Name: "w", Member: 3, GRPC: away, Witness: true})
	}, "a")[0]
}

// A method without a row is refused to everybody once TLS is on: give it one in region/api/access/methods.go.
func TestEveryServedMethodHasAnAccessRule(t *testing.T) {
	t.Parallel()
	served := newCluster(t, 1, 1).nodes[0].node.server.Methods()
	for _, method := range served {
		if _, ok := access.Methods[method]; !ok {
			t.Errorf("%s has no row in region/api/access/methods.go", method)
		}
	}
	for method := range access.Methods {
		if !slices.Contains(served, method) {
			t.Errorf("%s has a row, and is not served", method)
		}
	}
}

// noise is a codec that sends what is no message, so that a call that is let in does nothing.
type noise struct{}

func (noise) Marshal(any) ([]byte, error) { return []byte{0xff}, nil }
func (noise) Unmarshal([]byte, any) error { return nil }
func (noise) Name() string                { return "proto" }

// knock calls a method, and returns the code of the answer. Without send no message follows the headers.
func knock(t *testing.T, conn *grpc.ClientConn, method string, send bool) codes.Code {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method, grpc.ForceCodec(noise{}), grpc.WaitForReady(true))
	if err == nil && send {
		_ = stream.SendMsg(noise{}) // the answer tells
		_ = stream.CloseSend()
	}
	for err == nil {
		err = stream.RecvMsg(new(noise))
	}
	if errors.Is(err, io.EOF) {
		return codes.OK
	}
	return status.Code(err)
}

// This test calls what the server says that it serves. Who is refused is refused before a message is sent.
func TestEveryMethodAdmitsOnlyItsRoles(t *testing.T) {
	t.Parallel()
	s := newIssuer(t, secure.Require)
	type caller struct {
		folder  string
		may     func(access.Row) bool
		refusal codes.Code
	}
	nothing := func(access.Row) bool { return false }
	from := func(kind access.Relation) func(access.Row) bool {
		return func(r access.Row) bool { return r.From&kind != 0 }
	}
	guessed := s.token("guessed", secure.Operator)
	s.must(secure.WriteFile(filepath.Join(guessed, secure.TokenFile), []byte("wst_guessed")))
	callers := map[string]caller{
		"plain":      {"", nothing, codes.Unauthenticated},
		"guessed":    {guessed, nothing, codes.Unauthenticated},
		"deployment": {s.certificate(secure.Name{Deployment: "other", Region: "a", Role: secure.Node}), nothing, codes.Unauthenticated},
		"own":        {s.certificate(nodeName("a", "")), func(access.Row) bool { return true }, codes.OK},
		"holder":     {s.certificate(nodeName("b", "")), from(access.Holder), codes.PermissionDenied},
		"witness":    {s.certificate(nodeName("w", "")), from(access.Witness), codes.PermissionDenied},
		"stranger":   {s.certificate(nodeName("x", "")), nothing, codes.PermissionDenied},
	}
	roles := []secure.Role{"monitor", "reader", "writer", "editor", "operator"}
	for i, role := range roles {
		may := func(r access.Row) bool { return slices.Contains(roles[:i+1], r.Least) }
		callers[string(role)] = caller{s.token(string(role), role), may, codes.PermissionDenied}
		name := secure.Name{Deployment: "test", Region: secure.NoRegion, Role: role, Name: "ana"}
		callers[string(role)+"-certificate"] = caller{s.certificate(name), may, codes.PermissionDenied}
	}
	c := newGuarded(t, s)
	admitted := map[string][]string{}
	for _, who := range slices.Sorted(maps.Keys(callers)) {
		x := callers[who]
		conn := s.dial(x.folder, c.config.Nodes[0].GRPC)
		for _, method := range c.nodes[0].node.server.Methods() {
			row := access.Methods[method]
			may := x.may(row) || row.Least == access.Anybody
			code := knock(t, conn, method, may)
			if code == codes.Unavailable { // the connection of a refused certificate is closed every few seconds
				code = knock(t, conn, method, may)
			}
			switch {
			case !may && code != x.refusal:
				t.Fatalf("%s calls %s: %v, not %v", who, method, code, x.refusal)
			case may && slices.Contains([]codes.Code{codes.PermissionDenied, codes.Unauthenticated, codes.Unimplemented, codes.DeadlineExceeded}, code):
				t.Fatalf("%s calls %s: %v", who, method, code)
			case may && !strings.HasSuffix(who, "-certificate"):
				short := method[strings.LastIndexByte(method, '.')+1:]
				admitted[short] = append(admitted[short], who)
			}
		}
		if code := knock(t, conn, "/watershed.v1.StateService/Later", false); code != codes.Unimplemented {
			t.Errorf("%s calls a method without a row: %v", who, code)
		}
	}
	for method, want := range map[string]string{ // in words of their own, against a slip in the table
		"StateService/Scan":       "editor operator own reader writer",
		"StateService/Write":      "editor holder operator own writer",
		"TableService/Drop":       "editor operator own",
		"JobService/Apply":        "editor operator own",
		"ClusterService/Force":    "holder operator own witness",
		"ClusterService/AddNode":  "operator own",
		"ShardService/Propose":    "own",
		"ProbeService/Key":        "own",
		"PeerService/Pull":        "holder own",
		"PeerService/Own":         "holder own witness",
		"ClusterService/Topology": "editor operator own reader writer",
	} {
		if got := strings.Join(admitted[method], " "); got != want {
			t.Errorf("%s is for %q, not %q", method, got, want)
		}
	}
}

// firstFrame dials the Raft port with a certificate, says that it is a node of region a, and returns the verdict.
func firstFrame(t *testing.T, address, folder string, self secure.Name, node string) (byte, error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if folder != "" {
		files := securityOf(folder, secure.Require)
		id, err := secure.Load(secure.Options{Mode: files.Mode, CA: files.CA, Cert: files.Cert, Key: files.Key, Self: self})
		if err != nil {
			t.Fatal(err)
		}
		if conn, err = id.Dial(t.Context(), conn, "a"); err != nil {
			return 0, err
		}
	}
	body := append([]byte("\x00\x00\x00\x00\x04test\x01a"), byte(len(node)))
	body = append(append(body, node...), "\x02n0"...) // the node that it wants
	frame := append(binary.BigEndian.AppendUint16([]byte("WSRP\x03"), uint16(len(body)+4)), body...)
	if _, err := conn.Write(binary.BigEndian.AppendUint32(frame, crc32.Checksum(frame, crc32.MakeTable(crc32.Castagnoli)))); err != nil {
		return 0, err
	}
	var verdict [1]byte
	_, err = io.ReadFull(conn, verdict[:])
	return verdict[0], err
}

func TestTheRaftPortTakesItsOwnNodes(t *testing.T) {
	t.Parallel()
	s := newIssuer(t, secure.Require)
	address := newGuarded(t, s).config.Nodes[0].Raft
	try := func(self secure.Name, says string) (byte, error) {
		return firstFrame(t, address, s.certificate(self), self, says)
	}
	for _, self := range []secure.Name{nodeName("a", "n1"), nodeName("a", "")} {
		if verdict, err := try(self, "n1"); verdict != 0 || err != nil {
			t.Errorf("%v: verdict %d, %v", self, verdict, err)
		}
	}
	if verdict, err := try(nodeName("a", "n2"), "n1"); verdict == 0 || err != nil {
		t.Fatalf("n2 says that it is n1: verdict %d, %v", verdict, err)
	}
	s.awaitLines(1, "refused a connection", "the certificate is of another node")
	for why, self := range map[string]secure.Name{
		"for region b, not a":            nodeName("b", "n1"),
		"for deployment other, not test": {Deployment: "other", Region: "a", Role: secure.Node},
	} {
		if _, err := try(self, "n1"); !errors.As(err, new(secure.Refusal)) {
			t.Fatalf("%v: %v", self, err)
		}
		s.awaitLines(1, "a connection was refused", "port=raft", why)
	}
	if _, err := firstFrame(t, address, "", secure.Name{}, "n1"); err == nil {
		t.Fatal("plain text is answered")
	}
	s.awaitLines(1, "a connection was refused", "port=raft", "plain text")
}

// What a message says of its sender must be what the certificate says.
func TestNobodySpeaksForAnother(t *testing.T) {
	t.Parallel()
	s := newIssuer(t, secure.Require)
	c := newGuarded(t, s)
	address := c.config.Nodes[0].GRPC
	denied := func(what string, err error) {
		t.Helper()
		if status.Code(err) != codes.PermissionDenied || !strings.Contains(err.Error(), "claims to be") {
			t.Errorf("%s: %v", what, err)
		}
	}
	witness := peerv1.NewPeerServiceClient(s.dial(s.certificate(nodeName("w", "")), address))
	hello := func(region string) *peerv1.Hello { return workflow.HelloOf(c.nodes[0].node.o.Config, region) }
	_, err := witness.Nodes(t.Context(), &peerv1.NodesRequest{Hello: hello("w")})
	s.must(err)
	_, err = witness.Nodes(t.Context(), &peerv1.NodesRequest{Hello: hello("b")})
	denied("a call", err)
	stream, err := witness.Own(t.Context())
	s.must(err)
	s.must(stream.Send(&peerv1.OwnRequest{Hello: hello("b")}))
	_, err = stream.Recv()
	denied("a stream", err)

	n1 := regionv1.NewShardServiceClient(s.dial(s.certificate(nodeName("a", "n1")), address))
	_, err = n1.Placement(t.Context(), &regionv1.PlacementRequest{Deployment: "test", Blank: "n2"})
	denied("a node that says that another has lost its disk", err)
}

// A node that is not the leader forwards another region's stream without decoding it, and the leader believes that node.
func TestAForwardedStreamIsCheckedFirst(t *testing.T) {
	t.Parallel()
	s := newIssuer(t, secure.Require)
	c := newClustersWith(t, 3, 1, s.adjust, "a", "b")[0]
	follower := -1
	until(t, "a follower that knows its leader", func(context.Context) error {
		for i, r := range c.nodes {
			if leader, ok := r.node.env.Router.Leader(0); ok && leader.ID != c.config.Nodes[i].ID && leader.GRPC != "" {
				follower = i
				return nil
			}
		}
		return errors.New("none")
	})
	b := peerv1.NewPeerServiceClient(s.dial(s.certificate(nodeName("b", "")), c.config.Nodes[follower].GRPC))
	ctx := metadata.AppendToOutgoingContext(t.Context(), "watershed-send-on", "0")
	stream, err := b.Tables(ctx, &peerv1.TablesRequest{Hello: &peerv1.Hello{Deployment: "test", Region: "c"}})
	s.must(err)
	if _, err = stream.Recv(); !strings.Contains(fmt.Sprint(err), `b/node, but the caller claims to be "c"`) {
		t.Errorf("%v", err)
	}
}

func TestMetricsAndProfilesAreServedOnlyToTheirRoles(t *testing.T) {
	t.Parallel()
	s := newIssuer(t, secure.Require)
	person := func(deployment string, role secure.Role) string {
		return s.certificate(secure.Name{Deployment: deployment, Region: secure.NoRegion, Role: role})
	}
	address := newGuarded(t, s).config.Nodes[0].HTTP
	for _, x := range []struct {
		who, scheme, folder string
		metrics, profiles   int
	}{
		{"plain", "http", "", 401, 401},
		{"nobody", "https", "", 401, 401},
		{"monitor", "https", person("test", secure.Monitor), 200, 403},
		{"editor", "https", person("test", secure.Editor), 200, 403},
		{"operator", "https", person("test", secure.Operator), 200, 200},
		{"another deployment's operator", "https", person("other", secure.Operator), 401, 401},
		{"another region's node", "https", s.certificate(nodeName("b", "")), 403, 403},
	} {
		transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
		if x.folder != "" {
			pair, err := tls.LoadX509KeyPair(x.folder+"/tls.crt", x.folder+"/tls.key")
			s.must(err)
			transport.TLSClientConfig.Certificates = []tls.Certificate{pair}
		}
		for path, want := range map[string]int{"/healthz": 200, "/metrics": x.metrics, "/debug/pprof/": x.profiles, "/metrics/../debug/pprof/": x.profiles} {
			answer, err := (&http.Client{Transport: transport}).Get(x.scheme + "://" + address + path)
			s.must(err)
			answer.Body.Close()
			if answer.StatusCode != want {
				t.Errorf("%s asks for %s: %s, not %d", x.who, path, answer.Status, want)
			}
		}
	}
	old, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12})
	if err == nil {
		old.Close()
		t.Error("TLS 1.2 is taken")
	}
}

// Clients can neither send large messages, nor use up the connections of nodes.
func TestClientsHaveBoundsOfTheirOwn(t *testing.T) {
	t.Parallel()
	s := newIssuer(t, secure.Require)
	editor := s.token("ed", secure.Editor)
	c := newClustersWith(t, 1, 1, func(o *Options) {
		s.adjust(o)
		o.Config.Limits.GRPC = 1
	}, "a")[0]
	address := c.config.Nodes[0].GRPC
	validate := func(conn *grpc.ClientConn, size int) error {
		_, err := watershedv1.NewJobServiceClient(conn).Validate(t.Context(), &watershedv1.ValidateJobRequest{File: make([]byte, size)})
		return err
	}
	first := s.dial(editor, address)
	if err := validate(first, 3<<20); status.Code(err) != codes.ResourceExhausted {
		t.Errorf("3 MiB of a client: %v", err)
	}
	excess := s.dial(editor, address)
	if err := validate(excess, 1); status.Code(err) != codes.Unavailable {
		t.Errorf("a connection too many: %v", err)
	}
	excess.Close() // or it would reconnect, and might take the place that becomes free
	if err := validate(s.dial(s.certificate(nodeName("a", "")), address), 3<<20); err != nil {
		t.Errorf("3 MiB of a node: %v", err)
	}
	first.Close()
	next := s.dial(editor, address)
	until(t, "the place to be free", func(context.Context) error { return validate(next, 1) })
}

// Anybody may ask for the health, so those calls have bounds that keep nobody else out.
func TestHealthChecksAreBounded(t *testing.T) {
	t.Parallel()
	s := newIssuer(t, secure.Require)
	c := newGuarded(t, s)
	conn := s.dial("", c.config.Nodes[0].GRPC)
	health := healthv1.NewHealthClient(conn)
	watch := func(service string) error {
		w, err := health.Watch(t.Context(), &healthv1.HealthCheckRequest{Service: service})
		if err == nil {
			_, err = w.Recv()
		}
		return err
	}
	for range 100 {
		s.must(watch(""))
	}
	if used, n := sum(t, []*cluster{c}, "watershed_limit_used_ratio", "name=peer_streams"); used != 0 || n != 1 {
		t.Errorf("watchers of the health use %v of the regions' streams (%d series)", used, n)
	}
	if err := watch(strings.Repeat("x", 1<<20)); status.Code(err) != codes.InvalidArgument {
		t.Errorf("a long name: %v", err)
	}
	for range 100 { // whose messages never come
		_, err := conn.NewStream(t.Context(), &grpc.StreamDesc{ClientStreams: true}, healthv1.Health_Check_FullMethodName)
		s.must(err)
	}
	if _, err := health.Check(t.Context(), &healthv1.HealthCheckRequest{}); status.Code(err) != codes.ResourceExhausted {
		t.Errorf("one too many: %v", err)
	}
}

// A region that refuses this one's certificate is not lost.
func TestARegionThatRefusesACertificateDoesNotCountAsLost(t *testing.T) {
	t.Parallel()
	s := newIssuer(t, secure.Require)
	a := newGuarded(t, s).config.Nodes[0].GRPC
	s.authority = s.newAuthority()
	c := config.Config{Deployment: "test", Region: "b", Node: "n0", TLS: securityOf(s.certificate(nodeName("b", "n0")), secure.Require),
		Regions: []config.Region{{Name: "a", Member: 1, GRPC: []string{a}}, {Name: "b", Member: 2}}}
	guard, err := access.OfNode(c, nil)
	s.must(err)
	defer guard.Close()
	if err := backup.CheckAlone(t.Context(), c, guard); !errors.Is(err, backup.ErrNotLost) {
		t.Errorf("%v", err)
	}
}
