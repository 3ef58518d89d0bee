package secure

import (
	"net/url"
	"strings"
	"testing"
)

func TestOnlyWellFormedSPIFFENamesParseAndPrintBack(t *testing.T) {
	for uri, want := range map[string]Name{
		"spiffe://example.org/watershed/prod/us-east/node":           {"example.org", "prod", "us-east", Node, ""},
		"spiffe://example.org/watershed/prod/us-east/node/us-east-1": {"example.org", "prod", "us-east", Node, "us-east-1"},
		"spiffe://t/watershed/My.d_1/_/operator/ana":                 {"t", "My.d_1", "_", Operator, "ana"},
	} {
		got, err := ParseName(uri)
		if err != nil || got != want {
			t.Errorf("%s: %+v, %v", uri, got, err)
		}
		if got.String() != uri {
			t.Errorf("%s became %s", uri, got)
		}
	}
	for uri, part := range map[string]string{
		"https://t/watershed/d/r/node":                         "begin with spiffe://",
		"spiffe://t/watershed/d/r":                             "other parts",
		"spiffe://t/watershed/d/r/node/n/x":                    "other parts",
		"spiffe://t/ns/d/r/node":                               "other parts",
		"spiffe://t/watershed/d/r/node/":                       "ends with a slash",
		"spiffe://T/watershed/d/r/node":                        "trust domain",
		"spiffe://u@t/watershed/d/r/node":                      "trust domain",
		"spiffe:///watershed/d/r/node":                         "trust domain",
		"spiffe://t/watershed//r/node":                         "deployment",
		"spiffe://t/watershed/../r/node":                       "deployment",
		"spiffe://t/watershed/d/r%2fx/node":                    "region",
		"spiffe://t/watershed/d/r/node/n?x":                    "name",
		"spiffe://t/watershed/d/r/king":                        "role",
		"spiffe://t/watershed/d/_/node":                        "must name a region",
		"spiffe://t/watershed/d/r/reader":                      "only node certificates name",
		"spiffe://t/watershed/d/r/" + strings.Repeat("x", 4e3): "at most",
	} {
		if n, err := ParseName(uri); err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("%.80s: %+v, %v; want %q", uri, n, err, part)
		}
	}
}

func uris(t *testing.T, list ...string) (out []*url.URL) {
	for _, s := range list {
		u, err := url.Parse(s)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, u)
	}
	return out
}

func TestACertificateMapsToOneNameOrIsRefusedWithTheReason(t *testing.T) {
	const sa = "spiffe://prod.example.org/ns/rides/sa/watershed"
	names := Names{Trust: "t", Deployment: "d", Rules: []Rule{{URI: sa, Role: Node, Region: "r"}}}
	if n, err := names.Of(uris(t, "spiffe://t/watershed/d/r/node/n1")); err != nil || n.Name != "n1" {
		t.Errorf("%+v, %v", n, err)
	}
	if n, err := names.Of(uris(t, sa)); err != nil || n.Region != "r" || n.Role != Node || n.Deployment != "d" {
		t.Errorf("%+v, %v", n, err)
	}
	for part, list := range map[string][]string{
		"has 0 URI SANs": nil,
		"has 2 URI SANs": {"spiffe://t/watershed/d/r/node", sa},
		"trust domain":   {"spiffe://u/watershed/d/r/node"},
		"deployment":     {"spiffe://t/watershed/e/r/node"},
		"other parts":    {sa + "x"},
	} {
		if n, err := names.Of(uris(t, list...)); err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("%v: %+v, %v; want %q", list, n, err, part)
		}
	}
}

// A certificate without a name stands for every node of its region, and for none of another.
func TestAnUnnamedNodeCertificateMatchesOnlyNodesOfItsRegion(t *testing.T) {
	node := Name{"t", "d", "r", Node, "n1"}
	for _, x := range []struct {
		is, want Name
		fails    string
	}{
		{node, node, ""},
		{node, Name{Deployment: "d", Region: "r", Role: Node}, ""},
		{Name{"t", "d", "r", Node, ""}, node, ""},
		{node, Name{Name: "n2"}, "name n1, not n2"},
		{node, Name{Region: "s"}, "region r, not s"},
		{node, Name{Deployment: "e"}, "deployment d, not e"},
		{Name{"t", "d", "_", Reader, ""}, node, "role reader, not node"},
	} {
		err := x.is.Is(x.want)
		if x.fails == "" && err != nil || x.fails != "" && (err == nil || !strings.Contains(err.Error(), x.fails)) {
			t.Errorf("%s is %+v: %v; want %q", x.is, x.want, err, x.fails)
		}
	}
}

func FuzzParseName(f *testing.F) {
	f.Add("spiffe://example.org/watershed/prod/us-east/node/us-east-1")
	f.Add("spiffe://t/watershed/d/_/reader")
	f.Fuzz(func(t *testing.T, uri string) {
		if n, err := ParseName(uri); err == nil && n.String() != uri {
			t.Errorf("%q became %q", uri, n)
		}
	})
}
