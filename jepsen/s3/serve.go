package s3

import (
	"fmt"
	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/long"
	"os"
	"strings"
	"testing"
)

// Serve starts a server over an empty bucket with a proxy in front, both until the test ends. Unless the environment has
// the server's credentials, it puts them there for the test, which then must not be parallel; SetCredentials does so for
// all tests of a package. That makes the test a long one. It is skipped where no server can be run.
func Serve(t testing.TB) (*Server, *Proxy) {
	t.Helper()
	long.Test(t, "it builds and runs an S3 server")
	if ok, reason := Available(); !ok {
		leftout.Skip(t, "S3", reason)
	}
	server, err := Start(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Kill)
	proxy, err := NewProxy(server.Addr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(proxy.Close)
	for _, e := range Environment() {
		if name, value, _ := strings.Cut(e, "="); os.Getenv(name) != value {
			t.Setenv(name, value)
		}
	}
	return server, proxy
}

// SetCredentials puts the credentials of every Server into this process's environment: for TestMain.
func SetCredentials() error {
	for _, e := range Environment() {
		name, value, _ := strings.Cut(e, "=")
		if err := os.Setenv(name, value); err != nil {
			return err
		}
	}
	return nil
}

// Place returns the URL by which a configuration reaches the bucket's prefix through the proxy.
func (p *Proxy) Place(prefix string) string {
	return fmt.Sprintf("s3://%s/%s?endpoint=%s", Bucket, prefix, p.URL())
}
