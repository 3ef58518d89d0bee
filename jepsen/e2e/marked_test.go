package e2e

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	reflectionv1 "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/apivalue"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// TestOnlyAGrantOnTheTopicShowsMarkedValues takes the methods, routes, pages and SQL tables from the node's own lists, so a new one is covered
// without a change here. It asks the region that has read the records, and the one that hears of them from there.
func TestOnlyAGrantOnTheTopicShowsMarkedValues(t *testing.T) {
	t.Parallel()
	db := startRejectingDatabase(t)
	d := startSharedDev(t, rejectingSinks, "--target", "postgres:main=file:"+writeJob(t, db.DSN()))
	for _, region := range d.regions() {
		d.awaitSaying("pay", region, []string{rejectedMark}, "job", "show", "pay-totals")
	}
	d.awaitSaying("pay", west, []string{failingMark}, "job", "show", "pay-totals")
	d.awaitSaying("pay", west, []string{resultMark}, "query", "pay-totals")
	await(t, settleWithin, "a dead letter", func() (bool, string) {
		if db.Query(t, "SELECT to_regclass('watershed_rejected') IS NULL") == "t" {
			return false, "the table is missing"
		}
		letters := db.Query(t, "SELECT r::text FROM watershed_rejected r")
		return strings.Contains(letters, rejectedMark), letters
	})
	records := []string{failingMark, fileMark, invalidMark, rejectedMark, resultMark, validMark}
	results := []string{fileMark, resultMark}
	lister := d.visitor(t, "pay", east)
	methods, paths := lister.methods(), slices.Concat(lister.routes(), lister.pages())

	for name, want := range map[string][]string{
		"reader": records, "auditors": records, "dashboards": results, "maintainers": results, "on-call": nil, "consumers": nil, "monitor": nil,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			seen := sightings{}
			for _, region := range d.regions() {
				v := d.visitor(t, name, region)
				for _, m := range methods {
					v.callMethod(seen, m)
				}
				for _, path := range paths {
					seen.add(path, v.fetch("GET", path, ""))
				}
				v.readSQL(seen)
			}
			seen.check(t, want)
		})
	}
	if page := d.visitor(t, "on-call", east).fetch("GET", jobPage, ""); !strings.Contains(page, "pay.cards/0 at offset 3") {
		t.Errorf("on-call does not learn of the invalid record: %s", page)
	}
}

// rejectingSinks write to the tables of startRejectingDatabase.
const rejectingSinks = ", {postgres: {target: main, table: checked}}, {postgres: {target: main, table: raising}}"

// startRejectingDatabase returns a database that takes no row of the job, and quotes each in its errors. The rows for one table become dead
// letters, and those for the other wait.
func startRejectingDatabase(t *testing.T) *postgres.Server {
	db := postgres.Serve(t)
	db.Query(t, `CREATE FUNCTION reject() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE '`+rejectedMark+` %', NEW; END $$`)
	db.Query(t, `CREATE FUNCTION arm() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
		CASE (SELECT object_identity FROM pg_event_trigger_ddl_commands() WHERE object_type = 'table' LIMIT 1)
		WHEN 'public.checked' THEN ALTER TABLE checked ADD CONSTRAINT "`+rejectedMark+`" CHECK (total < 0);
		WHEN 'public.raising' THEN CREATE TRIGGER reject AFTER INSERT ON raising FOR EACH ROW EXECUTE FUNCTION reject();
		ELSE NULL;
		END CASE; END $$`)
	db.Query(t, `CREATE EVENT TRIGGER arm ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION arm()`) // nodes create the tables
	return db
}

const jobPage = "/console/jobs/pay-totals"

// expectedPlaces has some of the places in which a caller with the grant for it must see a mark.
var expectedPlaces = map[string][]string{
	validMark: {"StateService.Scan", "StateService.Get", "StateService.Watch", "POST StateService.Scan", "POST StateService.Watch",
		"/v1/jobs/pay-totals/rows?stage=cards", "/v1/jobs/pay-totals/watch?stage=cards&snapshot=false"},
	rejectedMark: {"JobService.Show", "OverviewService.Overview", jobPage},
	invalidMark:  {"JobService.Show", "JobService.List", "PipeService.Show", "ClusterService.Sources", "POST JobService.Show", jobPage},
	failingMark:  {"JobService.Show", jobPage},
	resultMark: {"StateService.Scan", "StateService.Get", "StateService.Watch", "POST StateService.Watch",
		"/v1/jobs/pay-totals/rows", "/v1/jobs/pay-totals/watch", jobPage, "SQL", "POST /console/sql"},
	fileMark: {"JobService.Show", "JobService.List", jobPage},
}

// sightings has the places in which each mark was seen.
type sightings map[string][]string

func (s sightings) add(place, text string) {
	for _, mark := range anyMark.FindAllString(text, -1) {
		if !slices.Contains(s[mark], place) {
			s[mark] = append(s[mark], place)
		}
	}
}

// check fails unless exactly the wanted marks were seen.
func (s sightings) check(t *testing.T, want []string) {
	for mark, places := range s {
		if !slices.Contains(want, mark) {
			t.Errorf("%s is in %q", mark, places)
		}
	}
	for _, mark := range want {
		for _, place := range expectedPlaces[mark] {
			if !slices.Contains(s[mark], place) {
				t.Errorf("%s is not in %s, only in %q", mark, place, s[mark])
			}
		}
	}
}

// visitor uses all ports of a node with one token.
type visitor struct {
	t         testing.TB
	token, ca string
	node      regionEndpoints
	conn      *grpc.ClientConn
	web       *http.Client
	producer  *kgo.Client
}

func (d sharedDev) visitor(t testing.TB, name, region string) *visitor {
	v := &visitor{t: t, ca: filepath.Join(d.access[name], "ca.crt"), node: d.Regions[region]}
	token, err := os.ReadFile(filepath.Join(d.access[name], "token"))
	v.must(err)
	v.token = strings.TrimSpace(string(token))
	authority, err := os.ReadFile(v.ca)
	v.must(err)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(authority)
	v.web = &http.Client{Transport: &http.Transport{TLSClientConfig: config.Clone()}, Timeout: commandWithin}
	v.conn, err = grpc.NewClient(v.node.GRPC[0], grpc.WithTransportCredentials(credentials.NewTLS(config)))
	v.must(err)
	v.producer, err = kgo.NewClient(kgo.SeedBrokers(d.Regions[east].Kafka...))
	v.must(err)
	t.Cleanup(func() {
		v.producer.Close()
		v.web.CloseIdleConnections()
		v.conn.Close()
	})
	return v
}

func (v *visitor) must(err error) {
	v.t.Helper()
	if err != nil {
		v.t.Fatal(err)
	}
}

func (v *visitor) context() (context.Context, context.CancelFunc) {
	return context.WithTimeout(metadata.AppendToOutgoingContext(v.t.Context(), "authorization", "Bearer "+v.token), commandWithin)
}

// methods asks the node for the methods that it serves to clients.
func (v *visitor) methods() (all []protoreflect.MethodDescriptor) {
	ctx, cancel := v.context()
	defer cancel()
	stream, err := reflectionv1.NewServerReflectionClient(v.conn).ServerReflectionInfo(ctx)
	v.must(err)
	ask := func(in *reflectionv1.ServerReflectionRequest) *reflectionv1.ServerReflectionResponse {
		v.must(stream.Send(in))
		out, err := stream.Recv()
		v.must(err)
		return out
	}
	described, known := &descriptorpb.FileDescriptorSet{}, map[string]bool{}
	services := ask(&reflectionv1.ServerReflectionRequest{MessageRequest: &reflectionv1.ServerReflectionRequest_ListServices{}})
	for _, service := range services.GetListServicesResponse().GetService() {
		symbol := &reflectionv1.ServerReflectionRequest_FileContainingSymbol{FileContainingSymbol: service.GetName()}
		for _, encoded := range ask(&reflectionv1.ServerReflectionRequest{MessageRequest: symbol}).GetFileDescriptorResponse().GetFileDescriptorProto() {
			file := &descriptorpb.FileDescriptorProto{}
			if v.must(proto.Unmarshal(encoded, file)); !known[file.GetName()] {
				known[file.GetName()], described.File = true, append(described.File, file)
			}
		}
	}
	files, err := protodesc.NewFiles(described)
	v.must(err)
	for file := range files.RangeFiles {
		for i := 0; i < file.Services().Len() && strings.HasPrefix(string(file.Package()), "watershed."); i++ {
			for j := range file.Services().Get(i).Methods().Len() {
				all = append(all, file.Services().Get(i).Methods().Get(j))
			}
		}
	}
	return all
}

// requestsFor returns requests about the job, its first stage or the pipe, as far as the method's fields allow. None changes anything.
func (v *visitor) requestsFor(m protoreflect.MethodDescriptor) (all []proto.Message) {
	name := "pay-totals"
	switch {
	case m.Name() == "Delete" || m.Name() == "Drop":
		name = "pay-nothing"
	case m.Parent().Name() == "PipeService":
		name = "pay-amounts"
	}
	is := func(field, value string) *watershedv1.KeyFilter {
		return &watershedv1.KeyFilter{Name: field, Value: apivalue.Of(crdt.Text(value))}
	}
	for _, selection := range []*watershedv1.Selection{
		{Job: name, Key: []*watershedv1.KeyFilter{is("country", resultMark)}},
		{Job: name, Stage: "cards", Key: []*watershedv1.KeyFilter{is("country", resultMark), is("card", validMark)}},
	} {
		text := fmt.Sprintf(`{"name": %q, "job": %[1]q, "jobs": [%[1]q], "selection": %s, "dryRun": true, "dry": true, "withUnreadable": true, "withPipes": true}`,
			name, protojson.Format(selection))
		in := dynamicpb.NewMessage(m.Input())
		v.must(protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal([]byte(text), in))
		if len(all) == 0 || !proto.Equal(in, all[0]) {
			all = append(all, in)
		}
	}
	return all
}

// callMethod calls a method by gRPC and by HTTP.
func (v *visitor) callMethod(seen sightings, m protoreflect.MethodDescriptor) {
	path, place := fmt.Sprintf("/%s/%s", m.Parent().FullName(), m.Name()), fmt.Sprintf("%s.%s", m.Parent().Name(), m.Name())
	for _, in := range v.requestsFor(m) {
		seen.add("POST "+place, v.fetch("POST", path, protojson.Format(in)))
		ctx, cancel := v.context()
		stream, err := v.conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, path)
		if err == nil {
			_ = stream.SendMsg(in) // the response tells
		}
		for err == nil {
			out := dynamicpb.NewMessage(m.Output())
			err = stream.RecvMsg(out)
			seen.add(place, out.String())
			if m.Name() != "Watch" || err != nil {
				continue
			}
			if strings.Contains(out.String(), resultMark) { // the key of a row
				break
			}
			v.change()
		}
		cancel()
		seen.add(place, status.Convert(err).Message())
		if status.Code(err) == codes.Unauthenticated {
			v.t.Fatal(err)
		}
	}
}

// change produces an invalid record, and a valid one that changes a row of each stage. A watch without a snapshot sends only changes.
func (v *visitor) change() {
	record := func(amount string) *kgo.Record {
		return &kgo.Record{Topic: "pay.cards", Value: []byte(cardRecord(validMark, amount, time.Now()))}
	}
	v.must(v.producer.ProduceSync(v.t.Context(), record(`"`+invalidMark+`"`), record("1")).FirstErr())
}

// readWatch returns the body of a watch that has begun, up to its first row. Every row has the result's key.
func (v *visitor) readWatch(body io.Reader) (text string) {
	v.change()
	for lines := bufio.NewReader(body); !strings.Contains(text, resultMark); {
		line, err := lines.ReadString('\n')
		if text += line; err != nil {
			v.t.Fatalf("a watch has ended without a row: %v: %s", err, text)
		}
	}
	return text
}

// fetch returns the body of a response.
func (v *visitor) fetch(verb, path, body string) string {
	r, err := http.NewRequestWithContext(v.t.Context(), verb, "https://"+v.node.HTTP[0]+path, strings.NewReader(body))
	v.must(err)
	r.Header.Set("Authorization", "Bearer "+v.token)
	r.Header.Set("Content-Type", "application/json")
	if path == "/" || strings.HasPrefix(path, "/console/") {
		r.Header.Set("Accept", "text/html")
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	response, err := v.web.Do(r)
	v.must(err)
	defer response.Body.Close()
	if strings.Contains(strings.ToLower(path), "/watch") && response.StatusCode == http.StatusOK {
		return v.readWatch(response.Body)
	}
	text, err := io.ReadAll(response.Body)
	v.must(err)
	return string(text)
}

// routes returns the paths to get that the node's OpenAPI file and its list of pages name.
func (v *visitor) routes() (paths []string) {
	var file struct{ Paths map[string]map[string]any }
	v.must(json.Unmarshal([]byte(v.fetch("GET", "/v1/openapi.json", "")), &file))
	for path, verbs := range file.Paths {
		if verbs["get"] != nil {
			path = strings.NewReplacer("{job}", "pay-totals", "{table}", "pay-totals", "{key}", "k").Replace(path)
			paths = append(paths, path, path+"?stage=cards")
			if strings.HasSuffix(path, "/watch") {
				paths = append(paths, path+"?stage=cards&snapshot=false")
			}
		}
	}
	contents := v.fetch("GET", "/?text", "") // not asked for as a browser
	return append(paths, regexp.MustCompile(`(?m)^/\S+`).FindAllString(contents, -1)...)
}

// pages follows the console's links from its first page. It leaves out those with a mark, which their pages would repeat.
func (v *visitor) pages() []string {
	link := regexp.MustCompile(`href="(/console/[^"#]*)`)
	paths := []string{"/"}
	for i := 0; i < len(paths); i++ {
		for _, m := range link.FindAllStringSubmatch(v.fetch("GET", paths[i], ""), -1) {
			path := html.UnescapeString(m[1])
			if !slices.Contains(paths, path) && !anyMark.MatchString(path) && !strings.HasPrefix(path, "/console/assets/") {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

// readSQL reads the job and every table of the catalog at the SQL port, and the job in the console.
func (v *visitor) readSQL(seen sightings) {
	catalog, err := os.ReadFile("../../processor/sql/pgcatalog/tables.txt")
	v.must(err)
	const ofJob = `SELECT * FROM "pay-totals"`
	ofCatalog := "SELECT * FROM " + strings.Join(regexp.MustCompile(`(?m)^\w+\.\S+`).FindAllString(string(catalog), -1), "; SELECT * FROM ")
	address := fmt.Sprintf("postgres://any:%s@%s/any?sslmode=verify-full&sslrootcert=%s", v.token, v.node.SQL[0], v.ca)
	rows, err := selectText(v.t.Context(), address, ofCatalog+"; "+ofJob) // an error ends them, so the control shows that all have run
	seen.add("SQL", fmt.Sprint(rows, err))
	seen.add("POST /console/sql", v.fetch("POST", "/console/sql", url.Values{"text": {ofJob}}.Encode()))
}
