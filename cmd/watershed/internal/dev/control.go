package dev

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// ErrNotRunning says that no `watershed dev` runs on the folder.
var ErrNotRunning = errors.New("no watershed dev is running in this directory")

// controlFile is DIR/control.json, by which other processes of this user reach a running deployment.
type controlFile struct {
	Address string `json:"address"` // of an HTTP server on the loopback interface
	Token   string `json:"token"`   // required in each call
}

func controlName(dir string) string { return filepath.Join(dir, "control.json") }

// controlServer receives orders for a running deployment.
type controlServer struct {
	server *http.Server
	done   chan struct{}
	name   string
}

func serveControl(d *Deployment) (*controlServer, error) {
	l, err := net.Listen("tcp", local(0))
	if err != nil {
		return nil, fmt.Errorf("open the control port of `watershed dev`: %w", err)
	}
	file := controlFile{Address: l.Addr().String(), Token: rand.Text()}
	text, err := json.Marshal(file)
	if err != nil {
		return nil, err
	}
	c := &controlServer{done: make(chan struct{}), name: controlName(d.options.Data)}
	if err := writeWhole(c.name, text, 0o600); err != nil {
		_ = l.Close()
		return nil, fmt.Errorf("write the control file of `watershed dev`: %w", err)
	}
	c.server = &http.Server{Handler: file.guard(controlMux(d)), ReadHeaderTimeout: 5 * time.Second}
	go func() {
		defer close(c.done)
		_ = c.server.Serve(l) // returns when close is called
	}()
	return c, nil
}

func (c *controlServer) close() {
	_ = c.server.Close() // calls in progress fail, as they should
	<-c.done
	_ = os.Remove(c.name) // the next dev writes a new one
}

func (f controlFile) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		if subtle.ConstantTimeCompare([]byte(token), []byte(f.Token)) != 1 {
			http.Error(w, "wrong token", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func controlMux(d *Deployment) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /tables", d.serveTableTopics)
	mux.HandleFunc("POST /{order}", func(w http.ResponseWriter, r *http.Request) {
		if err := d.Do(r.Context(), r.PathValue("order"), r.URL.Query()["to"]...); err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
		}
	})
	return mux
}

// Do makes the dev that runs on a folder carry out an order; see Deployment.Do.
func Do(ctx context.Context, dir, order string, to ...string) error {
	_, err := ask(ctx, dir, order, to)
	return err
}

// ask is Do, and returns the answer.
func ask(ctx context.Context, dir, order string, to []string) (string, error) {
	text, err := os.ReadFile(controlName(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("%s: %w", dir, ErrNotRunning)
	}
	if err != nil {
		return "", fmt.Errorf("read the control file of `watershed dev`: %w", err)
	}
	var file controlFile
	if err := json.Unmarshal(text, &file); err != nil {
		return "", fmt.Errorf("parse the control file of `watershed dev`, %s: %w", controlName(dir), err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+file.Address+"/"+order+"?"+url.Values{"to": to}.Encode(), nil)
	if err != nil {
		return "", fmt.Errorf("build the request to the running `watershed dev`: %w", err)
	}
	req.Header.Set("Authorization", "Bearer "+file.Token)
	answer, err := http.DefaultClient.Do(req)
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" {
		return "", fmt.Errorf("%s: %w", dir, ErrNotRunning) // the dev was killed and left the file
	}
	if err != nil {
		return "", fmt.Errorf("connect to the running `watershed dev`: %w", err)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(io.LimitReader(answer.Body, 1<<16))
	if answer.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", order, strings.TrimSpace(string(body)))
	}
	return string(body), err
}
