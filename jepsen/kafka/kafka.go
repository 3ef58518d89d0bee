// Package kafka runs real Apache Kafka brokers for tests, fetched by Maven: single-node KRaft clusters in their own
// processes, which can be killed and started again on their data. kafka.sh beside it does the same by hand.
package kafka

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/port"
)

//go:embed kafka.sh pom.xml log4j2.properties
var files embed.FS

const (
	// FlagEnv is the environment variable that, set to 1, makes tests use real brokers.
	FlagEnv = "WATERSHED_REAL_KAFKA"
	// stopTimeout is how long a broker may take to stop cleanly before it is killed.
	stopTimeout = 30 * time.Second
)

// Available reports whether real brokers can be run here, and why not.
func Available() (ok bool, reason string) {
	for _, tool := range []string{"bash", "java", "mvn"} {
		if _, err := exec.LookPath(tool); err != nil {
			return false, tool + " is not installed"
		}
	}
	return true, ""
}

// Asked reports whether the environment asks for real brokers.
func Asked() bool { return os.Getenv(FlagEnv) == "1" }

// Options say how a broker runs.
type Options struct {
	// DataDir holds its data and settings; it is created if it is missing. A folder that a broker has used before continues
	// with that broker's ports.
	DataDir string
	// Properties are further server properties; they are applied when the folder is formatted.
	Properties map[string]string
	// Users, if there are any, log in at LoginAddr with their passwords, by the mechanism PLAIN, or by OAUTHBEARER with an
	// unsigned token. They may do what ACLs allow; clients of Addr may do anything.
	Users map[string]string
	// Advertise, if set, is given Addr, and returns the address that the broker tells its clients, such as that of a proxy.
	Advertise func(addr string) (string, error)
	// JVM are further options of the JVM. The default is a small heap.
	JVM []string
}

// Broker is a broker of one node, or what is left of it after Kill or Stop. It is not safe for concurrent use.
type Broker struct {
	options Options
	port    int
	control int
	login   int // 0: none
	scripts string
	process *child.Process
	output  *child.Tail

	advertised map[string]string // the property, if Options.Advertise is set
}

// Start runs a broker and waits until it accepts requests. The first call on a machine fetches Kafka, which takes a minute.
func Start(ctx context.Context, options Options) (*Broker, error) {
	if ok, reason := Available(); !ok {
		return nil, fmt.Errorf("start kafka: %s", reason)
	}
	b := &Broker{options: options, scripts: filepath.Join(options.DataDir, "scripts")}
	if err := b.writeScripts(); err != nil {
		return nil, fmt.Errorf("start kafka: %w", err)
	}
	if err := b.choosePorts(); err != nil {
		return nil, fmt.Errorf("start kafka: %w", err)
	}
	if options.Advertise != nil {
		public, err := options.Advertise(b.Addr())
		if err != nil {
			return nil, fmt.Errorf("start kafka: %w", err)
		}
		b.advertised = map[string]string{"advertised.listeners": fmt.Sprintf("PLAINTEXT://%s,CONTROLLER://127.0.0.1:%d", public, b.control)}
	}
	if err := b.run(ctx); err != nil {
		return nil, err
	}
	return b, nil
}

// Fetched reports whether Kafka is on this machine already.
func Fetched(ctx context.Context) bool { return script(ctx, "fetched") == nil }

// Fetch fetches Kafka unless it is on this machine already.
func Fetch(ctx context.Context) error { return script(ctx, "fetch") }

func script(ctx context.Context, command string) error {
	if ok, reason := Available(); !ok {
		return errors.New(reason)
	}
	return child.RunScript(ctx, files, "kafka.sh", command)
}

func (b *Broker) writeScripts() error {
	if err := os.MkdirAll(b.scripts, 0o755); err != nil {
		return err
	}
	entries, err := files.ReadDir(".")
	if err != nil {
		return err
	}
	for _, e := range entries {
		content, err := files.ReadFile(e.Name())
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(b.scripts, e.Name()), content, 0o755); err != nil {
			return err
		}
	}
	return nil
}

// choosePorts takes the folder's ports, or reserves new ones.
func (b *Broker) choosePorts() error {
	name := filepath.Join(b.options.DataDir, "ports")
	if content, err := os.ReadFile(name); err == nil {
		if _, err := fmt.Sscan(string(content), &b.port, &b.control, &b.login); err != nil {
			return fmt.Errorf("read %s: %w", name, err)
		}
		return nil
	}
	var err error
	ports := []*int{&b.port, &b.control}
	if len(b.options.Users) > 0 {
		ports = append(ports, &b.login)
	}
	for _, p := range ports {
		if *p, err = port.Reserve(); err != nil {
			return err
		}
	}
	return os.WriteFile(name, fmt.Appendln(nil, b.port, b.control, b.login), 0o644)
}

// run starts the process and waits until the broker answers.
func (b *Broker) run(ctx context.Context) error {
	cmd := exec.Command("bash", filepath.Join(b.scripts, "kafka.sh"), "run", strconv.Itoa(b.port), b.options.DataDir,
		strconv.Itoa(b.control))
	var properties strings.Builder
	for _, set := range []map[string]string{b.logins(), b.advertised, b.options.Properties} {
		for k, v := range set {
			fmt.Fprintf(&properties, "%s=%s\n", k, v)
		}
	}
	cmd.Env = append(os.Environ(), "KAFKA_PROPERTIES="+properties.String(),
		"KAFKA_JVM="+strings.Join(b.options.JVM, " "))
	b.output = new(child.Tail)
	cmd.Stdout, cmd.Stderr = b.output, b.output
	var err error
	b.process, err = child.Start(cmd)
	if err != nil {
		return fmt.Errorf("start kafka: %w", err)
	}
	if err := b.awaitReady(ctx); err != nil {
		b.Kill()
		return fmt.Errorf("start kafka: %w:\n%s", err, b.output)
	}
	return nil
}

// logins returns the properties of a broker with users.
func (b *Broker) logins() map[string]string {
	if b.login == 0 {
		return nil
	}
	listeners := fmt.Sprintf("PLAINTEXT://%s,CONTROLLER://127.0.0.1:%d,LOGIN://%s", b.Addr(), b.control, b.LoginAddr())
	passwords := "org.apache.kafka.common.security.plain.PlainLoginModule required"
	for user, password := range b.options.Users {
		passwords += fmt.Sprintf(" user_%s=%q", user, password)
	}
	return map[string]string{
		"listeners": listeners, "advertised.listeners": listeners,
		"listener.security.protocol.map":                   "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,LOGIN:SASL_PLAINTEXT",
		"listener.name.login.sasl.enabled.mechanisms":      "PLAIN,OAUTHBEARER",
		"listener.name.login.plain.sasl.jaas.config":       passwords + ";",
		"listener.name.login.oauthbearer.sasl.jaas.config": "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;",
		"authorizer.class.name":                            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users":                                      "User:ANONYMOUS",
	}
}

// awaitReady polls until the broker lists itself as part of its cluster.
func (b *Broker) awaitReady(ctx context.Context) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.RetryTimeout(time.Second))
	if err != nil {
		return err
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	for {
		attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
		meta, err := adm.BrokerMetadata(attempt)
		cancel()
		if err == nil && len(meta.Brokers) == 1 && meta.Controller >= 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("not ready: %w", errors.Join(ctx.Err(), err))
		case <-b.process.Done():
			return fmt.Errorf("the broker ended: %w", b.process.Err())
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// Addr returns HOST:PORT of the broker; it stays the same over restarts.
func (b *Broker) Addr() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(b.port)) }

// LoginAddr returns HOST:PORT at which the broker accepts logins.
func (b *Broker) LoginAddr() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(b.login)) }

// Output returns the last lines that the broker logged.
func (b *Broker) Output() string { return b.output.String() }

// Kill ends the broker as kill -9 does, and waits until it is gone. It can be called on a broker that has ended.
func (b *Broker) Kill() { b.process.Kill() }

// Stop ends the broker cleanly, or after half a minute by Kill.
func (b *Broker) Stop() { b.process.Stop(stopTimeout) }

// Restart starts the broker again on its data and ports, and waits until it accepts requests. A running broker is killed first.
// It may then skip the markers of transactions that it had decided, and their writers have to end those.
func (b *Broker) Restart(ctx context.Context) error {
	b.Kill()
	return b.run(ctx)
}
