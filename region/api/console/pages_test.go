package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"unicode"

	"golang.org/x/net/html"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestTheOverviewSaysWhatIsWrongAndLinksToIt(t *testing.T) {
	f := newFake(t)
	f.show(troubled(8))
	page := f.get("/")
	page.expect(t, http.StatusOK, "answers", "ap-south does not answer", "surge is 2 min late", "5 findings", "watershed source seal us-east/rides/3")
	page.expect(t, http.StatusOK, "region-us-east", "At risk 2 / 3 8 / 8 3 18.4k 48 s")
	page.expect(t, http.StatusOK, "region-ap-south", "No answer – – 2 – –")
	page.expect(t, http.StatusOK, "links", "eu-west 7.4 s 120,400 records, 48 MiB, about 24 s left – Down silent for 48 s", "surge 2 MiB/s 48 MiB", "ap-south Not known Not known –")
	page.expect(t, http.StatusOK, "unknown", "ap-south does not answer")
	for _, want := range []string{`href="/console/jobs/surge"`, `href="/console/nodes#ap-south"`, `<div id="panel"></div>`} {
		if !strings.Contains(page.html, want) {
			t.Errorf("the page lacks %s", want)
		}
	}
}

func TestARegionListsTheConsumerGroupsThatCouldMoveThere(t *testing.T) {
	f, o := newFake(t), troubled(8)
	o.Groups = []*watershedv1.ConsumerGroup{
		{Region: "eu-west", Origin: "us-east", Group: "billing", Topic: "paid", State: "stale", AgeMs: 90_100, Lag: 12, Detail: "no mirror"},
	}
	f.show(o)
	f.get(nodesPath).expect(t, http.StatusOK, "eu-west", "billing paid us-east Stale no mirror 1m30s 12")
}

func TestACheckpointIsOfferedOnlyWhereItHasAPlace(t *testing.T) {
	for _, none := range []bool{false, true} {
		f, o := newFake(t), troubled(8)
		for _, r := range o.Regions {
			r.NoCheckpoints = (r.Name == o.Region) == none
		}
		f.show(o)
		for _, path := range []string{"/", nodesPath} {
			if offered := strings.Contains(f.get(path).html, "Checkpoint…"); offered == none {
				t.Errorf("%s: offered is %v", path, offered)
			}
		}
	}
}

func TestPagesDoWithoutDetailsThatTheNodeCannotGet(t *testing.T) {
	f := newFake(t)
	f.show(troubled(8))
	for _, method := range []string{"OverviewService/Figures", "ClusterService/Topology", "ClusterService/Ownership", "ClusterService/Conflicts"} {
		f.fail(method, codes.Unavailable, "no majority")
	}
	for _, path := range []string{"/", shardsPath + "/1", decisionsPath} {
		f.get(path).expect(t, http.StatusOK, "unknown", "no majority")
	}
	f.fail("OverviewService/Overview", codes.Unavailable, "the node stops")
	f.get("/").expect(t, http.StatusServiceUnavailable, "problem", "the node stops")
}

func TestPagesTakeEmptyAnswers(t *testing.T) {
	f := newFake(t)
	f.show(&watershedv1.OverviewResponse{Shards: 2})
	for _, path := range deploymentPages {
		f.get(path).expect(t, http.StatusOK, "main")
	}
}

func TestShardsAreGroupedByTheirWorstStateTheWorstFirst(t *testing.T) {
	f := newFake(t)
	f.show(troubled(8))
	got := f.get(shardsPath).text("main")
	for _, want := range []string{"Damaged 1 shard in us-east", "us-east owns 1 0", "No owner 1 7", "At risk", "Stalled", "Flipping", "Fine 3 shards"} {
		_, rest, found := strings.Cut(got, want)
		if !found {
			t.Fatalf("%q does not follow in %s", want, got)
		}
		got = rest
	}
	f.get(shardsPath+"/1").expect(t, http.StatusOK, "main", "Owner eu-west Epoch 3@2 Lease left 4.2 s", "us-east-0 leads us-east-1 us-east-2 is down")
	f.get(Prefix+"shard?shard=8").expect(t, http.StatusNotFound, "problem", "0 to 7")
}

func TestEventsKeepTheirFiltersOnTheNextPage(t *testing.T) {
	f, o := newFake(t), healthy(8)
	f.show(o)
	page := f.get(eventsPath + "?kind=call&job=surge&before=17")
	page.expect(t, http.StatusOK, "events", "ops from 10.0.4.7", "the job has changed its meaning")
	if got := f.called("OverviewService/Events")[0]; !proto.Equal(got, &watershedv1.EventsRequest{Kinds: []string{"call"}, Job: "surge", BeforeMs: 17}) {
		t.Errorf("asked for %v", got)
	}
	if want := fmt.Sprintf("before=%d&amp;job=surge&amp;kind=call", o.Events[2].TimeMs); !strings.Contains(page.html, want) {
		t.Errorf("no link has %s", want)
	}
	f.get(eventsPath+"?before=noon").expect(t, http.StatusBadRequest, "problem", `"noon"`)
}

func TestPagesStaySmallAtAThousandShards(t *testing.T) {
	f := newFake(t)
	f.show(troubled(1000))
	for _, path := range deploymentPages {
		if size := len(f.get(path).html); size > 64<<10 {
			t.Errorf("%s has %d bytes", path, size)
		}
	}
}

func BenchmarkPages(b *testing.B) {
	f := newFake(b)
	f.show(troubled(1000))
	for _, path := range deploymentPages {
		b.Run(path, func(b *testing.B) {
			for b.Loop() {
				f.console.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, path, nil))
			}
		})
	}
}

func TestEveryTileIsInItsOwnersBoxAndNothingOverlaps(t *testing.T) {
	for _, shards := range []int{1, 16, 17, 64, 65, 1024} {
		for _, regions := range []int{1, 2, 3, 5, 6, 63} {
			names := make([]string, regions)
			for i := range names {
				names[i] = fmt.Sprint("r", i)
			}
			o := healthy(shards, names...)
			p := newPicture(o)
			for _, d := range p.Drawings {
				for i, b := range d.Boxes {
					inside := lists.Count(d.Tiles, func(t tile) bool {
						return t.X > b.X && t.X+d.TileSize < b.X+b.Width && t.Y > b.Y && t.Y+d.TileSize < b.Y+b.Height
					})
					covered := slices.ContainsFunc(d.Wires, func(w wire) bool {
						return w.Left() < b.X+b.Width && w.Left()+w.Width() > b.X && w.Y > b.Y && w.Y < b.Y+b.Height
					})
					if inside != divideUp(int(o.Regions[i].Owned), p.PerTile) || covered || b.X+b.Width > d.Width || b.Y+b.Height > d.Height {
						t.Errorf("%d shards, %d regions, %s: box %+v has %d tiles; covered: %v", shards, regions, d.Class, b, inside, covered)
					}
				}
			}
		}
	}
}

const hostile = `"'><script>alert(1)</script><evil onload=x ` + "\x00\x1b[31m\u0085\u202e`{{.}}"

// poison appends hostile to each text of a message, but for the few words by which the console chooses what to draw.
func poison(m protoreflect.Message) {
	m.Range(func(field protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case field.IsMap(), slices.Contains([]protoreflect.Name{"kind", "question", "state", "methods", "operation"}, field.Name()):
		case field.IsList():
			for i := range v.List().Len() {
				if item := v.List().Get(i); field.Kind() == protoreflect.StringKind {
					v.List().Set(i, protoreflect.ValueOf(item.String()+hostile))
				} else if field.Message() != nil {
					poison(item.Message())
				}
			}
		case field.Kind() == protoreflect.StringKind:
			m.Set(field, protoreflect.ValueOf(v.String()+hostile))
		case field.Kind() == protoreflect.BytesKind:
			m.Set(field, protoreflect.ValueOf([]byte(hostile)))
		case field.Message() != nil:
			poison(v.Message())
		}
		return true
	})
}

// expectOnlyText fails the test if a page does not show hostile, or if hostile has become anything but visible text.
func expectOnlyText(t *testing.T, path string, page reply) {
	t.Helper()
	if !strings.Contains(page.text("main"), "<script>") {
		t.Errorf("%s does not show the text: %s", path, page.text("main"))
	}
	for n := range page.root.Descendants() {
		_, handler := attribute(n, "onload")
		if n.Type == html.ElementNode && (n.Data == "evil" || handler || n.Data == "script" && n.FirstChild != nil) {
			t.Errorf("%s has the element %s %v", path, n.Data, n.Attr)
		}
	}
	if strings.ContainsFunc(page.html, func(r rune) bool { return r != '\n' && unicode.In(r, unicode.Cc, unicode.Bidi_Control) }) {
		t.Errorf("%s has a control character", path)
	}
}

func TestNamesKeysAndErrorsStayTextOnEveryPage(t *testing.T) {
	f := newFake(t)
	f.show(troubled(8))
	f.console = New(Node{Deployment: hostile, Region: "us-east" + hostile, ID: hostile, GRPC: hostile}, f.caller)
	for method, answer := range f.answers {
		out, _ := answer(nil)
		out = proto.Clone(out)
		poison(out.ProtoReflect())
		f.answer(method, out)
	}
	var buttons []string
	for _, path := range append(slices.Clone(deploymentPages), link(eventsPath, "job", hostile, "kind", hostile)) {
		page := f.get(path)
		expectOnlyText(t, path, page)
		buttons = append(buttons, page.buttons()...)
	}
	for _, path := range buttons {
		expectOnlyText(t, path, f.get(path))
	}
	for method := range f.answers {
		f.fail(method, codes.Internal, hostile)
	}
	expectOnlyText(t, "an error", f.get("/"))
	expectOnlyText(t, "the login", f.post(loginPath, url.Values{"token": {"t"}, "next": {Prefix + "?" + hostile}}))
}

func TestEveryAnswerForbidsOutsideContentAndFrames(t *testing.T) {
	f := newFake(t)
	for path, code := range map[string]int{"/": 200, loginPath: 200, assetPath("console.js"): 200, Prefix + "assets/none": 404, "/none": 404} {
		got := f.get(path)
		policy := got.Header.Get("Content-Security-Policy")
		if got.StatusCode != code || !strings.HasPrefix(policy, "default-src 'self';") || !strings.Contains(policy, "frame-ancestors 'none'") {
			t.Errorf("%s: status %d, policy %q", path, got.StatusCode, policy)
		}
	}
}
