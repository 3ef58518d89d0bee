package objects

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/jepsen/s3"
)

// oddPrefixes have the characters that mean something in a URL, a header or XML.
var oddPrefixes = []string{"a+b", "a b", "a%2Bb", "a?versionId=1", "a#b", "a&b=c;d", "a:b@c,d$", `a<b>"c'`, "größe/日本", "a*(b)!~"}

func TestTheSourceOfACopyMeansTheSameToEveryDecoder(t *testing.T) {
	var source string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			source = r.Header.Get("X-Amz-Copy-Source")
		}
		fmt.Fprint(w, "<Result></Result>")
	}))
	defer server.Close()
	environment(t)
	for _, prefix := range oddPrefixes {
		s := open(t, Options{Location: Location{Bucket: "b", Prefix: prefix, Endpoint: server.URL}, Attempts: 1})
		if err := s.Move(t.Context(), "from", "to"); err != nil {
			t.Fatal(err)
		}
		asPath, _ := url.PathUnescape(source)
		asQuery, _ := url.QueryUnescape(source)
		if want := "b/" + prefix + "/from"; asPath != want || asQuery != want {
			t.Errorf("%s is read as %q and %q, want %q", source, asPath, asQuery, want)
		}
	}
}

// Callers take ErrNotFound for a move that is done.
func TestAnObjectThatTheStoreCannotCopyIsNotMissing(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodHead || strings.HasSuffix(r.URL.Path, "/gone") {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	defer server.Close()
	environment(t)
	s := open(t, Options{Location: Location{Bucket: "b", Endpoint: server.URL}, Attempts: 1})
	if err := s.Move(t.Context(), "there", "to"); err == nil || errors.Is(err, ErrNotFound) {
		t.Errorf("an object that is there: %v", err)
	}
	if err := s.Move(t.Context(), "gone", "to"); !errors.Is(err, ErrNotFound) {
		t.Errorf("an object that is gone: %v", err)
	}
}

func TestEveryCallTakesAnOddPrefix(t *testing.T) {
	_, proxy := s3.Serve(t)
	for _, prefix := range oddPrefixes {
		// versitygw looks for a version after it has decoded the source, and refuses the copy.
		prefix = strings.Replace(prefix, "?versionId=", "?v=", 1)
		at, err := ParseLocation(proxy.Place((&url.URL{Path: "odd/" + prefix}).EscapedPath()))
		if err != nil || at.Prefix != "odd/"+prefix {
			t.Fatalf("%s: %+v, %v", prefix, at, err)
		}
		s := open(t, Options{Location: at})
		keys := func() (all []string) {
			if err := s.List(t.Context(), "", func(i Info) bool { all = append(all, i.Key); return true }); err != nil {
				t.Fatal(err)
			}
			return all
		}
		_, err = s.Create(t.Context(), "from", []byte("x"))
		if err = errors.Join(err, s.Move(t.Context(), "from", "day=1/to")); err != nil {
			t.Fatalf("%s: %v", prefix, err)
		}
		if body, _, err := s.Get(t.Context(), "day=1/to", 1); string(body) != "x" || !slices.Equal(keys(), []string{"day=1/to"}) {
			t.Errorf("%s: %q, %v, and the keys are %q", prefix, body, err, keys())
		}
		if err := s.Delete(t.Context(), keys()); err != nil || len(keys()) > 0 {
			t.Errorf("%s: %v, and %q are left", prefix, err, keys())
		}
	}
}
