package pulsar

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"
)

const (
	// answerWithin bounds one request, and maxAnswer its response.
	answerWithin, maxAnswer = 30 * time.Second, 64 << 20
	dialWithin              = 5 * time.Second
	// adminConnections bounds the connections to one broker's HTTP port.
	adminConnections = 16
)

// admin calls the brokers' HTTP API. The library's own client for it can't be cancelled.
type admin struct {
	endpoint
	http *http.Client
}

func newAdmin(e endpoint) *admin {
	return &admin{e, &http.Client{
		Timeout: answerWithin,
		Transport: &http.Transport{TLSClientConfig: e.tls.Clone(), DialContext: (&net.Dialer{Timeout: dialWithin}).DialContext,
			MaxConnsPerHost: adminConnections, MaxIdleConnsPerHost: adminConnections, IdleConnTimeout: 20 * time.Second, DisableCompression: true},
		// A broker refers to the topic's owner, which needs the token too.
		CheckRedirect: func(r *http.Request, via []*http.Request) error {
			if len(via) > 10 || via[0].URL.Scheme == "https" && r.URL.Scheme != "https" {
				return errors.New("a redirect of the Pulsar admin API was refused: at most 10 are followed, and none from HTTPS to HTTP; check the admin URL and the addresses that the brokers advertise")
			}
			r.Header["Authorization"] = via[0].Header["Authorization"]
			return nil
		},
	}}
}

// refusal is an answer that is not a success.
type refusal struct {
	status int
	reason string
}

func (r *refusal) Error() string {
	return fmt.Sprintf("the broker says %d %s: %.300s", r.status, http.StatusText(r.status), r.reason)
}

// status returns the HTTP status of a refusal, and 0 for any other error.
func status(err error) int {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r.status
	}
	return 0
}

func forbidden(err error) bool {
	return status(err) == http.StatusUnauthorized || status(err) == http.StatusForbidden
}

// path returns that of a topic or a partition.
func (a *admin) path(name string) string {
	return "/admin/v2/persistent/" + a.namespace + "/" + url.PathEscape(name)
}

// get decodes the answer into out. It leaves out as it is if the answer is empty.
func (a *admin) get(ctx context.Context, path string, out any) error {
	_, body, err := a.call(ctx, http.MethodGet, path, nil)
	if err != nil || len(body) == 0 {
		return err
	}
	return json.Unmarshal(body, out)
}

// call sends in as JSON, unless it is nil.
func (a *admin) call(ctx context.Context, method, path string, in any) (http.Header, []byte, error) {
	var sent []byte
	if in != nil {
		sent, _ = json.Marshal(in) // callers pass numbers and maps of them
	}
	request, err := http.NewRequestWithContext(ctx, method, a.admin+path, bytes.NewReader(sent))
	if err != nil {
		return nil, nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	if a.token != "" {
		token, err := a.token.Resolve()
		if err != nil {
			return nil, nil, fmt.Errorf("token: %w", err)
		}
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := a.http.Do(request)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	if err != nil || response.StatusCode < 300 {
		return response.Header, body, err
	}
	var said struct{ Reason, Message string }
	_ = json.Unmarshal(body, &said) // the status alone must do then
	return nil, nil, &refusal{response.StatusCode, said.Reason + said.Message}
}
