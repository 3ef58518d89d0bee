// Package s3 runs a real S3 server for tests: versitygw over a folder, in its own process, which can be killed and
// restarted on its data. A proxy in front can make it slow, busy or unreachable. With MinioEnv set it runs MinIO instead,
// to expose reliance on one implementation.
package s3

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/port"
)

// Module is the argument for `go install` if the server is not installed yet.
const Module = "github.com/versity/versitygw/cmd/versitygw@v1.8.0"

// What every Server takes.
const (
	AccessKey = "watershed"
	SecretKey = "not-a-secret-at-all"
	Bucket    = "checkpoints"
	// GuestKey is the access key of a user with SecretKey who may do nothing until Grant. MinIO has no such user.
	GuestKey = "guest"
)

const (
	// BinaryEnv names the server's binary, which overrides the search for it.
	BinaryEnv = "WATERSHED_VERSITYGW"
	// MinioEnv names MinIO's binary, to be run in place of versitygw.
	MinioEnv = "WATERSHED_MINIO"
)

// readyWithin is how long the server may take to answer on a busy machine.
const readyWithin = 2 * time.Minute

// place returns where the server's binary is, or is to be built.
func place() (string, error) {
	if path := cmp.Or(os.Getenv(MinioEnv), os.Getenv(BinaryEnv)); path != "" {
		return path, nil
	}
	cache, err := os.UserCacheDir()
	return filepath.Join(cache, "watershed-ci", "versitygw"), err
}

// Installed reports whether a server is on this machine already.
func Installed() bool {
	path, err := place()
	if err == nil {
		_, err = exec.LookPath(path)
	}
	return err == nil
}

// binary returns the server's path. It builds the server if it is missing, which takes minutes the first time.
var binary = sync.OnceValues(func() (string, error) {
	path, err := place()
	if err != nil || Installed() || cmp.Or(os.Getenv(MinioEnv), os.Getenv(BinaryEnv)) != "" {
		return path, err
	}
	install := exec.Command("go", "install", Module)
	install.Dir = os.TempDir()
	install.Env = append(os.Environ(), "GOBIN="+filepath.Dir(path), "GOFLAGS=")
	if out, err := install.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go install %s: %w: %s", Module, err, bytes.TrimSpace(out))
	}
	return path, nil
})

// Available reports whether a server can be run here, and why not. It may take minutes to find out.
func Available() (ok bool, reason string) {
	if _, err := binary(); err != nil {
		return false, err.Error()
	}
	return true, ""
}

// Environment returns the credentials of every Server, as the AWS tools read them, and keeps other sources out.
func Environment() []string {
	return []string{
		"AWS_ACCESS_KEY_ID=" + AccessKey, "AWS_SECRET_ACCESS_KEY=" + SecretKey, "AWS_REGION=us-east-1",
		"AWS_EC2_METADATA_DISABLED=true", "AWS_CONFIG_FILE=/dev/null", "AWS_SHARED_CREDENTIALS_FILE=/dev/null",
	}
}

// Server is a server, or what is left of it after Kill. It is not safe for concurrent use.
type Server struct {
	dir     string
	addr    string
	process *child.Process
}

// Start runs a server with an empty bucket, or on what an earlier one left in dir, and waits until it answers.
func Start(ctx context.Context, dir string) (*Server, error) {
	p, err := port.Reserve()
	if err != nil {
		return nil, err
	}
	s := &Server{dir: dir, addr: port.Address(p)}
	for _, d := range [...]string{s.data(), s.sidecar()} {
		if err := os.MkdirAll(d, 0o755); err != nil {
			return nil, fmt.Errorf("start S3 server: %w", err)
		}
	}
	users := fmt.Sprintf(`{"accessAccounts": {%[1]q: {"access": %[1]q, "secret": %q, "role": "user"}}}`, GuestKey, SecretKey)
	if err := os.WriteFile(filepath.Join(dir, "users.json"), []byte(users), 0o600); err != nil {
		return nil, fmt.Errorf("start S3 server: %w", err)
	}
	return s, s.Run(ctx)
}

// minio reports whether the server is MinIO.
func minio() bool { return os.Getenv(MinioEnv) != "" }

// Data returns the folder that is the bucket, with a file for each object. It skips the test if the server stores objects
// differently.
func (s *Server) Data(t testing.TB) string {
	t.Helper()
	if minio() {
		t.Skip("MinIO has other files than the objects")
	}
	return s.data()
}

func (s *Server) data() string { return filepath.Join(s.dir, "data", Bucket) }

func (s *Server) sidecar() string { return filepath.Join(s.dir, "sidecar") }

// Addr returns HOST:PORT; it stays the same over Kill and Run.
func (s *Server) Addr() string { return s.addr }

// Run starts the process unless it is running, and waits until it answers.
func (s *Server) Run(ctx context.Context) error {
	path, err := binary()
	if err != nil {
		return err
	}
	var cmd *exec.Cmd
	if minio() {
		cmd = exec.Command(path, "server", "--quiet", "--address", s.addr, filepath.Dir(s.data()))
		cmd.Env = append(os.Environ(), "MINIO_ROOT_USER="+AccessKey, "MINIO_ROOT_PASSWORD="+SecretKey, "MINIO_BROWSER=off", "MINIO_UPDATE=off")
	} else {
		args := []string{"--port", s.addr, "--quiet", "--iam-dir", s.dir, "posix"}
		// Extended attributes appear together with their object. With a sidecar, a kill can leave an object with another one's checksum.
		if unix.Setxattr(s.sidecar(), "user.probe", []byte{1}, 0) != nil {
			args = append(args, "--sidecar", s.sidecar())
		}
		cmd = exec.Command(path, append(args, filepath.Dir(s.data()))...)
		cmd.Env = append(os.Environ(), "ROOT_ACCESS_KEY="+AccessKey, "ROOT_SECRET_KEY="+SecretKey)
	}
	output := new(child.Tail)
	cmd.Stdout, cmd.Stderr = output, output
	s.process, err = child.Start(cmd)
	if err != nil {
		return fmt.Errorf("start S3 server: %w", err)
	}
	deadline := time.Now().Add(readyWithin)
	for {
		err := answers(s.addr)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case <-s.process.Done():
			err = errors.New("it has ended")
		case <-time.After(20 * time.Millisecond):
			if time.Now().Before(deadline) {
				continue
			}
		}
		s.Kill()
		return fmt.Errorf("start S3 server: %w: %s", err, output)
	}
}

// answers fails while nobody serves buckets at an address.
func answers(addr string) error {
	client := http.Client{Timeout: time.Second}
	answer, err := client.Get("http://" + addr + "/" + Bucket)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode >= http.StatusInternalServerError { // MinIO has yet to look at its disk
		return errors.New(answer.Status)
	}
	return nil // it wants to know who asks
}

// Kill ends the server as kill -9 does. It may be called twice.
func (s *Server) Kill() { s.process.Kill() }
