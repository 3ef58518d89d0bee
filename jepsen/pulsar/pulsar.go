// Package pulsar runs real Apache Pulsar brokers for tests, fetched by Maven: standalone ones in their own processes, which can be
// killed and started again on their data. pulsar.sh beside it does the same by hand.
package pulsar

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/port"
)

//go:embed pulsar.sh pom.xml log4j2.properties Transactions.java
var files embed.FS

const (
	// FlagEnv is the environment variable that, set to 1, makes tests use real brokers.
	FlagEnv = "WATERSHED_REAL_PULSAR"
	// startWithin bounds a start, with the first fetch.
	startWithin = 10 * time.Minute
)

// Broker is a standalone broker. Clients without a token may do anything, and those with one what was granted to their role.
type Broker struct {
	dir, properties string
	key             []byte // signs tokens
	process         *child.Process
	output          *child.Tail

	service, http, bookie, secureService, secureHTTP int // ports
	applications
}

// Need skips a test unless the environment asks for real brokers.
func Need(t testing.TB) {
	t.Helper()
	if os.Getenv(FlagEnv) != "1" {
		t.Skipf("it needs a real broker of Pulsar: set %s=1", FlagEnv)
	}
	for _, tool := range []string{"bash", "java", "mvn"} {
		if _, err := exec.LookPath(tool); err != nil {
			leftout.Skip(t, "real Pulsar", tool+" is not installed")
		}
	}
}

var shared struct {
	once   sync.Once
	broker *Broker
	err    error
}

// Shared returns the broker that the tests of a package share, or skips the test. Their TestMain calls CloseShared.
func Shared(t testing.TB) *Broker {
	t.Helper()
	Need(t)
	shared.once.Do(func() { shared.broker, shared.err = Start() })
	if shared.err != nil {
		t.Fatal(shared.err)
	}
	return shared.broker
}

// CloseShared ends the shared broker, if one was started.
func CloseShared() {
	if shared.broker != nil {
		shared.broker.Close()
	}
}

// Fetch fetches Pulsar unless it is on this machine already. It needs Java and Maven.
func Fetch(ctx context.Context) error { return child.RunScript(ctx, files, "pulsar.sh", "fetch") }

// Start is New and Run.
func Start(settings ...string) (*Broker, error) {
	b, err := New(settings...)
	if err != nil {
		return nil, err
	}
	if err := b.Run(context.Background()); err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

// New returns a broker that does not run yet, with further settings, each NAME=VALUE.
func New(settings ...string) (_ *Broker, err error) {
	b := &Broker{key: []byte(rand.Text() + rand.Text())}
	b.dir, err = os.MkdirTemp("", "pulsar")
	if err != nil {
		return nil, err
	}
	for _, p := range []*int{&b.service, &b.http, &b.bookie, &b.secureService, &b.secureHTTP} {
		if *p, err = port.Reserve(); err != nil {
			break
		}
	}
	if err = errors.Join(err, os.CopyFS(b.dir, files), b.certify()); err == nil {
		b.properties = strings.Join(append([]string{
			"authenticationEnabled=true", "authorizationEnabled=true", "anonymousUserRole=anonymous", "superUserRoles=anonymous",
			"authenticationProviders=org.apache.pulsar.broker.authentication.AuthenticationProviderToken",
			"tokenSecretKey=data:;base64," + base64.StdEncoding.EncodeToString(b.key),
			fmt.Sprint("brokerServicePortTls=", b.secureService), fmt.Sprint("webServicePortTls=", b.secureHTTP), "tlsProvider=JDK",
			"tlsCertificateFilePath=" + filepath.Join(b.dir, secure.CertFile), "tlsKeyFilePath=" + filepath.Join(b.dir, secure.KeyFile),
			"defaultNumberOfNamespaceBundles=1", "loadBalancerEnabled=false",
		}, settings...), "\n")
	}
	if err != nil {
		b.Close()
		return nil, fmt.Errorf("prepare Pulsar: %w", err)
	}
	return b, nil
}

func (b *Broker) certify() error {
	valid := secure.ValidFor(24 * time.Hour)
	authority, err := secure.NewAuthority("pulsar", valid)
	if err == nil {
		_, err = authority.Issue(b.dir, secure.Name{Role: secure.Node, Deployment: "pulsar", Region: "pulsar", Name: "broker"}, []string{"127.0.0.1"}, valid)
	}
	return err
}

// Advertise has the broker send its clients to another HOST:PORT, from its next start on.
func (b *Broker) Advertise(address string) {
	b.properties += "\nadvertisedListeners=public:pulsar://" + address
}

// Run starts the broker on its data and ports, and waits until it takes messages. A running broker is killed first.
func (b *Broker) Run(ctx context.Context) (err error) {
	b.Kill()
	cmd := exec.Command("bash", filepath.Join(b.dir, "pulsar.sh"), "run", strconv.Itoa(b.service), b.dir, strconv.Itoa(b.http), strconv.Itoa(b.bookie))
	b.output = new(child.Tail)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), "PULSAR_PROPERTIES="+b.properties), b.output, b.output
	b.process, err = child.Start(cmd)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, startWithin)
	defer cancel()
	for _, path := range []string{"/admin/v2/namespaces/public/default", "/admin/v2/brokers/ready", "/admin/v2/brokers/health"} {
		for {
			if _, err = b.Call(ctx, http.MethodGet, path, ""); err == nil {
				break
			}
			if b.process.Ended() || !clock.Sleep(ctx, 200*time.Millisecond) {
				return fmt.Errorf("the broker is not ready: %w:\n%s", err, b.output)
			}
		}
	}
	return nil
}

// Kill ends the broker as kill -9 does, and waits until it is gone.
func (b *Broker) Kill() {
	if b.process != nil {
		b.process.Kill()
	}
}

// Close ends the broker and removes its data.
func (b *Broker) Close() {
	b.applications.close()
	b.Kill()
	os.RemoveAll(b.dir)
}

// URL returns the address for clients, without a namespace.
func (b *Broker) URL() string { return "pulsar://" + port.Address(b.service) }

// AdminURL returns the address of the HTTP API.
func (b *Broker) AdminURL() string { return "http://" + port.Address(b.http) }

// Secure returns URL and AdminURL with TLS, and the file of the authority.
func (b *Broker) Secure() (url, adminURL, ca string) {
	return "pulsar+ssl://" + port.Address(b.secureService), "https://" + port.Address(b.secureHTTP), filepath.Join(b.dir, secure.CAFile)
}

// Token returns a token of a role.
func (b *Broker) Token(role string) string {
	encode := base64.RawURLEncoding.EncodeToString
	text := encode([]byte(`{"alg":"HS256"}`)) + "." + encode(fmt.Appendf(nil, `{"sub":%q}`, role))
	mac := hmac.New(sha256.New, b.key)
	mac.Write([]byte(text))
	return text + "." + encode(mac.Sum(nil))
}
