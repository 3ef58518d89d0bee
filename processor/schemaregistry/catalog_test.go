package schemaregistry

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/oauth"
)

func open(t *testing.T, c Config, serve http.HandlerFunc) *Catalog {
	t.Helper()
	server := httptest.NewServer(serve)
	t.Cleanup(server.Close)
	c.URL = server.URL
	out, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(out.Close)
	return out
}

// TestOnlyASchemaIsAnAnswer: after anything else the id is as unknown as before.
func TestOnlyASchemaIsAnAnswer(t *testing.T) {
	answers := []struct {
		status     int
		body, want string
	}{
		{404, `{"error_code":40403,"message":"Schema not found"}`, "has no schema with this id"},
		{404, `<html>no such page</html>`, `answers 404 "<html>`},
		{503, ``, "answers 503"},
		{302, ``, "answers 302"},
		{200, `<html>`, "does not respond"},
		{200, `{}`, "is not valid avro"},
		{200, `{"schema":"` + strings.Repeat(" ", 9<<20) + `"}`, "too large"},
		{200, `{"schema":"\"int\""}`, ""},
	}
	var asked atomic.Int32
	c := open(t, Config{InvalidIDs: []int32{9}}, func(w http.ResponseWriter, _ *http.Request) {
		a := answers[asked.Add(1)-1]
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(a.status)
		fmt.Fprint(w, a.body)
	})
	for i, a := range answers {
		err := c.LookUp(t.Context(), 1)
		_, known := c.Known(1)
		if known != (a.want == "") || known != (err == nil) || err != nil && !strings.Contains(err.Error(), a.want) || errors.Is(err, ErrUnknown) != (i == 0) {
			t.Fatalf("answer %d: known %t, %v; want %s", i, known, err, a.want)
		}
	}
	if err := errors.Join(c.LookUp(t.Context(), 1), c.LookUp(t.Context(), 9)); err != nil || int(asked.Load()) != len(answers) {
		t.Errorf("what is known is asked for: %v", err)
	}
	if r, _ := c.Known(9); r.Schema != nil || r.Refusal == "" {
		t.Errorf("an invalid id is %+v", r)
	}
}

func TestReferencesAreResolvedAndARotatedPasswordIsUsed(t *testing.T) {
	pages := map[string]string{
		"/schemas/ids/1":             `{"schema":"{\"type\":\"record\",\"name\":\"R\",\"fields\":[{\"name\":\"m\",\"type\":\"x.M\"}]}","references":[{"name":"x.M","subject":"money","version":2}]}`,
		"/subjects/money/versions/2": `{"schema":"{\"type\":\"record\",\"name\":\"x.M\",\"fields\":[{\"name\":\"cents\",\"type\":\"long\"}]}"}`,
	}
	file := filepath.Join(t.TempDir(), "password")
	c := open(t, Config{User: "ana", Password: log.Secret("file:" + file)}, func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "ana" || password != "second" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		fmt.Fprint(w, pages[r.URL.Path])
	})
	for _, password := range []string{"first", "second"} {
		if err := os.WriteFile(file, []byte(password+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := c.LookUp(t.Context(), 1); (err == nil) != (password == "second") || err != nil && strings.Contains(err.Error(), password) {
			t.Fatalf("with the %s password: %v", password, err)
		}
	}
	r, _ := c.Known(1)
	if _, found, _ := r.Schema.Types[0].Find([]string{"m", "cents"}); found != 2 {
		t.Error("the type that is referred to is lacking")
	}
	for _, wrong := range []Config{{URL: "host:8081"}, {URL: "http://ana:hunter2@host"}, {URL: "http://host", User: "ana", Password: "hunter2"}} {
		if err := wrong.Validate(); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", wrong.URL, err)
		}
	}
}

func TestAClientsTokenIsSentWithItsClusterAndPool(t *testing.T) {
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"access_token": "given", "expires_in": 3600}`)
	}))
	defer provider.Close()
	t.Setenv("SECRET", "hunter2")
	config := Config{Client: &oauth.Client{TokenURL: provider.URL, ID: "app", Secret: "env:SECRET"}, LogicalCluster: "lsrc-1", IdentityPool: "pool-2"}
	c := open(t, config, func(w http.ResponseWriter, r *http.Request) {
		if h := r.Header; h.Get("Authorization") != "Bearer given" || h.Get("target-sr-cluster") != "lsrc-1" || h.Get("Confluent-Identity-Pool-Id") != "pool-2" {
			t.Errorf("the headers are %v", h)
		}
		fmt.Fprint(w, `{"schema":"\"int\""}`)
	})
	if err := c.LookUp(t.Context(), 1); err != nil {
		t.Error(err)
	}
}
