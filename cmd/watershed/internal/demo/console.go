package demo

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// emptyPanel is the place that the console's first page leaves for the demo.
const emptyPanel = `<div id="panel"></div>`

// controls are what the demo adds to the console. A node has no way to cut a link.
type controls interface {
	// html returns the panel.
	html(ctx context.Context) ([]byte, error)
	// press does what a button says.
	press(ctx context.Context, button string) error
}

// serveConsole serves a node's console with controls on a loopback port, until stop.
func serveConsole(node string, c controls) (address string, stop func(), err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", nil, fmt.Errorf("serve the console: %w", err)
	}
	toNode := &http.Transport{DisableCompression: true}
	server := &http.Server{Handler: consoleOf(node, toNode, c), ReadHeaderTimeout: 5 * time.Second}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = server.Serve(l) // returns when stop is called
	}()
	return "http://" + l.Addr().String() + "/", func() {
		_ = server.Close() // requests in progress fail, as they should
		<-done
		toNode.CloseIdleConnections()
	}, nil
}

// consoleOf passes all requests to a node, but those of the controls, and puts the panel into the first page.
func consoleOf(node string, toNode http.RoundTripper, c controls) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /demo/{button}", func(w http.ResponseWriter, r *http.Request) {
		if err := c.press(r.Context(), r.PathValue("button")); err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
			return
		}
		http.Redirect(w, r, "/", http.StatusSeeOther)
	})
	mux.Handle("/", &httputil.ReverseProxy{
		Transport: toNode,
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: node})
			r.Out.Host = r.In.Host // the node compares it with a form's origin
			r.Out.Header.Del("Accept-Encoding")
		},
		ModifyResponse: func(page *http.Response) error { return addPanel(page, c) },
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, "The demo's node does not answer: "+err.Error(), http.StatusBadGateway)
		},
	})
	return ownOriginOnly(mux)
}

func addPanel(page *http.Response, c controls) error {
	if r := page.Request; r.Method != http.MethodGet || r.URL.Path != "/" || !strings.HasPrefix(page.Header.Get("Content-Type"), "text/html") {
		return nil
	}
	defer page.Body.Close()
	text, err := io.ReadAll(page.Body)
	if err != nil {
		return err
	}
	panel, err := c.html(page.Request.Context())
	if err != nil {
		return err
	}
	text = bytes.Replace(text, []byte(emptyPanel), panel, 1)
	page.Body, page.ContentLength = io.NopCloser(bytes.NewReader(text)), int64(len(text))
	page.Header.Set("Content-Length", strconv.Itoa(len(text)))
	return nil
}

// ownOriginOnly keeps pages of other origins from pressing a button. It refuses host names too: the owner of a name can point it at this
// machine, and a browser then takes the demo for a part of that owner's site.
func ownOriginOnly(next http.Handler) http.Handler {
	var origins http.CrossOriginProtection
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := (&url.URL{Host: r.Host}).Hostname()
		switch _, notAddress := netip.ParseAddr(host); {
		case notAddress != nil && host != "localhost":
			http.Error(w, "Open the demo at the address that it has printed.", http.StatusForbidden)
		case origins.Check(r) != nil:
			http.Error(w, "A page of another origin may not send this request.", http.StatusForbidden)
		default:
			next.ServeHTTP(w, r)
		}
	})
}
