package objects

import (
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/jepsen/s3"
)

// environment sets what servers of tests ask for, and further variables: NAME=VALUE.
func environment(t *testing.T, more ...string) {
	t.Helper()
	for _, e := range append(s3.Environment(), more...) {
		name, value, _ := strings.Cut(e, "=")
		t.Setenv(name, value)
	}
}

// answers serves "hello" for every object, after look has seen the request.
func answers(look func(*http.Request)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		look(r)
		w.Header().Set("ETag", `"x"`)
		fmt.Fprint(w, "hello")
	})
}

// A private authority is trusted where AWS_CA_BUNDLE names it.
func TestTheAuthorityInAWSCABundleIsTrusted(t *testing.T) {
	server := httptest.NewTLSServer(answers(func(*http.Request) {}))
	defer server.Close()
	bundle := filepath.Join(t.TempDir(), "ca.pem")
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(bundle, text, 0o600); err != nil {
		t.Fatal(err)
	}
	environment(t, "AWS_CA_BUNDLE="+bundle)
	s := open(t, Options{Location: Location{Bucket: "b", Endpoint: server.URL}, Attempts: 1})
	if body, _, err := s.Get(t.Context(), "k", 10); err != nil || string(body) != "hello" {
		t.Errorf("%q, %v", body, err)
	}
}

// AWS_ENDPOINT_URL names a server as ?endpoint= does: the bucket is a part of the path, and no region is needed.
func TestAnEndpointFromTheEnvironmentIsPathStyleAndNeedsNoRegion(t *testing.T) {
	var path string
	server := httptest.NewServer(answers(func(r *http.Request) { path = r.URL.Path }))
	defer server.Close()
	environment(t, "AWS_REGION=", "AWS_DEFAULT_REGION=", "AWS_ENDPOINT_URL="+strings.Replace(server.URL, "127.0.0.1", "localhost", 1))
	s := open(t, Options{Location: Location{Bucket: "b", Prefix: "p"}, Attempts: 1})
	if _, _, err := s.Get(t.Context(), "k", 10); err != nil || path != "/b/p/k" {
		t.Errorf("asked for %q: %v", path, err)
	}
}

func TestAMissingRegionIsAOneLineError(t *testing.T) {
	environment(t, "AWS_REGION=", "AWS_DEFAULT_REGION=", "AWS_CONFIG_FILE="+filepath.Join(t.TempDir(), "none"))
	s := open(t, Options{Location: Location{Bucket: "b"}, Attempts: 1}) // it asks nobody, for lack of a name
	if _, _, err := s.Get(t.Context(), "k", 10); !errors.Is(err, ErrRegion) || strings.Contains(err.Error(), "\n") {
		t.Error(err)
	}
}

// Keys that are renewed in their file are used as soon as the old ones are refused.
func TestCredentialsAreRenewed(t *testing.T) {
	file := filepath.Join(t.TempDir(), "credentials")
	write := func(key string) {
		t.Helper()
		if err := os.WriteFile(file, fmt.Appendf(nil, "[default]\naws_access_key_id = %s\naws_secret_access_key = x\n", key), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	valid := "OLD"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Authorization"), "Credential="+valid+"/") {
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(w, "<Error><Code>ExpiredToken</Code><Message>it has expired</Message></Error>")
		}
	}))
	defer server.Close()
	environment(t, "AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY=", "AWS_SHARED_CREDENTIALS_FILE="+file)
	write("OLD")
	s := open(t, Options{Location: Location{Bucket: "b", Endpoint: server.URL}, Attempts: 1})
	if _, _, err := s.Get(t.Context(), "k", 10); err != nil {
		t.Fatal(err)
	}
	valid = "NEW"
	write("NEW")
	if _, _, err := s.Get(t.Context(), "k", 10); !errors.Is(err, ErrCredentials) {
		t.Fatalf("with the old key: %v", err)
	}
	if _, _, err := s.Get(t.Context(), "k", 10); err != nil {
		t.Errorf("after the old key was refused: %v", err)
	}
}

// Older servers want Content-MD5 where objects are removed; and bodies carry no other checksum where the environment says so.
func TestDeletesCarryContentMD5AndBodiesNoUnwantedChecksum(t *testing.T) {
	said := map[string]http.Header{}
	server := httptest.NewServer(answers(func(r *http.Request) { said[r.Method] = r.Header }))
	defer server.Close()
	environment(t, "AWS_REQUEST_CHECKSUM_CALCULATION=when_required")
	s := open(t, Options{Location: Location{Bucket: "b", Endpoint: server.URL}, Attempts: 1})
	if _, err := s.Create(t.Context(), "k", []byte("1")); err != nil {
		t.Fatal(err)
	}
	_ = s.Delete(t.Context(), []string{"k"}) // the answer is no XML
	if said["POST"].Get("Content-MD5") == "" {
		t.Errorf("objects are removed without Content-MD5: %v", said["POST"])
	}
	for name := range said["PUT"] {
		if strings.HasPrefix(name, "X-Amz-Checksum") || name == "X-Amz-Trailer" {
			t.Errorf("the body carries a checksum that nobody asked for: %s", name)
		}
	}
}
