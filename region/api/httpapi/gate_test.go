package httpapi

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

func TestAPageOfAnotherOriginChangesNothing(t *testing.T) {
	for headers, want := range map[string]int{
		"Accept: */*":                   200, // no browser
		"Sec-Fetch-Site: same-origin":   200,
		"Origin: http://localhost:7402": 200,
		"Sec-Fetch-Site: cross-site":    403,
		"Sec-Fetch-Site: same-site":     403,
		"Origin: http://localhost:8080": 403,
		"Origin: https://example.com":   403,
		"Origin: null":                  403,
	} {
		for line, body := range map[string]string{
			"POST /watershed.v1.JobService/Delete": "{}", "POST /v1/tables/t/k": `{"increment": 1}`, "PUT /v1/tables/t/k": "", "DELETE /v1/tables/t/k": "",
			"POST /of/the/console": "",
		} {
			n := newNode(t)
			if w := n.answer(request(line, body, headers)); w.Code != want || (n.calls > 0) != (want == 200) {
				t.Errorf("%s with %s: %d after %d calls, not %d", line, headers, w.Code, n.calls, want)
			}
		}
	}
}

// Any page can make a browser send these.
func TestNoMethodIsCalledByGETAndNoOtherOriginIsAllowed(t *testing.T) {
	n := newNode(t)
	for _, m := range publicMethods() {
		for _, verb := range []string{"GET", "OPTIONS"} {
			w := n.answer(request(verb+" "+m.path()+"?connect=v1&encoding=json&message={}", "", "Origin: https://example.com"))
			if w.Code != 405 || n.calls > 0 || w.Header().Get("Access-Control-Allow-Origin") != "" || w.Header().Get("X-Frame-Options") != "DENY" {
				t.Errorf("%s %s: %d after %d calls, with %v", verb, m.path(), w.Code, n.calls, w.Header())
			}
		}
	}
}

func TestInPlainTextOnlyTheNodesOwnNamesAreServed(t *testing.T) {
	n := newNode(t)
	for host, want := range map[string]int{
		"localhost:7402": 200, "127.0.0.1:7402": 200, "[::1]:7402": 200, "Node.Example.org": 200,
		"example.com:7402": 403, "localhost.example.com": 403, "127.0.0.1.example.com": 403, "": 403,
	} {
		for _, line := range []string{"GET /", "GET " + openAPIPath, "POST /watershed.v1.JobService/Delete"} {
			r := request(line, "", "Sec-Fetch-Site: same-origin")
			r.Host = host
			if w := n.answer(r); w.Code != want || want == 403 && !strings.Contains(w.Body.String(), "http.hosts") {
				t.Errorf("%s at %q: %d, not %d", line, host, w.Code, want)
			}
		}
	}
}

// spaces is a body without an end.
type spaces struct{}

func (spaces) Read(b []byte) (int, error) { return copy(b, strings.Repeat(" ", len(b))), nil }

func TestALargeBodyIsRefusedUnread(t *testing.T) {
	const size = 64 << 20
	for _, line := range []string{"PUT /v1/tables/t/k", "POST /watershed.v1.JobService/Apply", "POST /watershed.v1.StateService/Scan"} {
		for length, most := range map[int64]int64{1 << 30: 0, -1: maxBody + 1} {
			n, r, body := newNode(t), request(line, ""), &io.LimitedReader{R: spaces{}, N: size}
			r.Body, r.ContentLength = io.NopCloser(body), length
			n.stream <- io.EOF
			if w := n.answer(r); w.Code != 413 || size-body.N > most || n.calls > 0 {
				t.Fatalf("%s with a length of %d: %d after %d bytes and %d calls", line, length, w.Code, size-body.N, n.calls)
			}
		}
	}
}

func TestABodyJustPastTheLimitIsReadBeforeItIsRefused(t *testing.T) {
	body := &io.LimitedReader{R: spaces{}, N: maxBody + 1}
	r := request("PUT /v1/tables/t/k", "")
	r.Body, r.ContentLength = io.NopCloser(body), body.N
	if w := newNode(t).answer(r); w.Code != 413 || body.N > 0 {
		t.Fatalf("status %d, with %d bytes unread", w.Code, body.N)
	}
}

func TestTheCookieIsHiddenFromScriptsAndYieldsToTheHeader(t *testing.T) {
	w := httptest.NewRecorder()
	SetCookie(w, "wst_a")
	ClearCookie(w)
	want := []string{
		"__Host-watershed-token=wst_a; Path=/; HttpOnly; Secure; SameSite=Lax",
		"__Host-watershed-token=; Path=/; Max-Age=0; HttpOnly; Secure; SameSite=Lax",
	}
	if got := w.Header().Values("Set-Cookie"); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
	r := request("GET /", "", "Cookie: __Host-watershed-token=wst_a")
	for want, r := range map[string]*http.Request{"Bearer wst_a": r, "Bearer wst_b": WithToken(r, "wst_b"), "": request("GET /", "")} {
		if got := strings.Join(Authorization(r), ","); got != want {
			t.Errorf("%q, not %q", got, want)
		}
	}
}
