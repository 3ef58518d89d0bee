package redial

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// timeout is a context whose deadline passes when a test says so.
type timeout struct{ context.Context }

func (t timeout) Err() error {
	if t.Context.Err() != nil {
		return context.DeadlineExceeded
	}
	return nil
}

// Value hides the inner context, whose cause would be Canceled.
func (timeout) Value(any) any { return nil }

func TestOneTimeoutLeavesAllConnectionsBehind(t *testing.T) {
	const atOnce = 3
	for name, http2 := range map[string]bool{"HTTP/1": false, "HTTP/2": true} {
		t.Run(name, func(t *testing.T) {
			type number struct{}
			var opened, dead atomic.Int32
			var arrived sync.WaitGroup
			arrived.Add(atOnce)
			ctx, expire := context.WithCancel(t.Context())
			defer expire()
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				switch {
				case r.URL.Path == "/together":
					arrived.Done()
					arrived.Wait()
				case r.Context().Value(number{}).(int32) > dead.Load():
				case r.URL.Path == "/again":
					t.Error("a dead connection is used again")
				default:
					expire()
					<-r.Context().Done()
				}
			}))
			server.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
				return context.WithValue(ctx, number{}, opened.Add(1))
			}
			server.EnableHTTP2 = http2
			server.StartTLS()
			defer server.Close()
			transport := server.Client().Transport.(*http.Transport)
			transport.MaxIdleConnsPerHost, transport.IdleConnTimeout = atOnce, time.Minute
			c := &Client{Transport: transport}
			defer c.CloseIdleConnections()
			get := func(ctx context.Context, path string) error {
				r, _ := http.NewRequestWithContext(ctx, http.MethodGet, server.URL+path, nil)
				answer, err := c.Do(r)
				if err != nil {
					return err
				}
				return answer.Body.Close()
			}
			var first sync.WaitGroup
			for range atOnce {
				first.Go(func() {
					if err := get(t.Context(), "/together"); err != nil {
						t.Error(err)
					}
				})
			}
			first.Wait()
			dead.Store(opened.Load())
			if err := get(timeout{ctx}, "/"); err == nil {
				t.Fatal("a dead connection answers")
			}
			if err := get(t.Context(), "/again"); err != nil {
				t.Error(err)
			}
		})
	}
}
