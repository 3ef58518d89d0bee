package webhook

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/redial"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
)

const (
	// requestTimeout bounds one request with its answer.
	requestTimeout = 15 * time.Second
	// maxAnswer bounds what is read of an answer, so that its connection can be reused.
	maxAnswer = 64 << 10
	// maxRetryAfter bounds the pause that an endpoint can ask for.
	maxRetryAfter = 10 * time.Minute
)

// endpoint is a target with its secrets read. No error includes its URL or its response: either may hold a secret.
type endpoint struct {
	client             *redial.Client
	url, authorization string
	key                []byte // nil: requests are not signed
}

func resolve(t sinks.Target, client *redial.Client) (_ *endpoint, err error) {
	e := &endpoint{client: client, url: t["url"]}
	if secret := log.Secret(t["url"]); secret.Validate() == nil {
		e.url, err = secret.Resolve()
		if err != nil {
			return nil, err
		}
		if u, err := url.Parse(e.url); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
			return nil, fmt.Errorf("%s does not contain a URL such as https://HOST/PATH", secret)
		}
	}
	if authorization := log.Secret(t["authorization"]); authorization != "" {
		e.authorization, err = authorization.Resolve()
		if err != nil {
			return nil, err
		}
		if strings.ContainsFunc(e.authorization, func(r rune) bool { return r < ' ' || r == 0x7f }) {
			return nil, fmt.Errorf("the authorization secret %s contains a line break or another control character", authorization)
		}
	}
	if signingKey := log.Secret(t["signing_key"]); signingKey != "" {
		key, err := signingKey.Resolve()
		if err != nil {
			return nil, err
		}
		e.key, err = base64.StdEncoding.DecodeString(strings.TrimPrefix(key, "whsec_"))
		if err != nil || len(e.key) < 24 {
			return nil, fmt.Errorf("%s does not contain a base64 key of 24 bytes or more: openssl rand -base64 32 generates one", signingKey)
		}
	}
	return e, nil
}

// statusError is an unsuccessful response.
type statusError struct {
	status     int
	retryAfter time.Duration
}

func (r *statusError) Error() string {
	return strings.TrimSpace(fmt.Sprintf("the endpoint answers %d %s", r.status, http.StatusText(r.status)))
}

// final says that the endpoint refuses this particular row, so retrying is pointless.
func (r *statusError) final() bool {
	return r.status == http.StatusBadRequest || r.status == http.StatusRequestEntityTooLarge || r.status == http.StatusUnprocessableEntity
}

// sign returns the signature of a request, as Standard Webhooks defines it.
func sign(key []byte, id, timestamp string, body []byte) string {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(id + "." + timestamp + "."))
	mac.Write(body)
	return "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// post makes one request. It returns nil if the endpoint has accepted the row.
func (e *endpoint) post(ctx context.Context, job, id string, body []byte) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, e.url, bytes.NewReader(body))
	if err != nil {
		return errors.New("the webhook target's URL is not a valid HTTP URL")
	}
	now := strconv.FormatInt(time.Now().Unix(), 10)
	req.Header = http.Header{"Content-Type": {"application/json"}, "User-Agent": {"watershed"}, "Watershed-Job": {job},
		"Idempotency-Key": {id}, "Webhook-Id": {id}, "Webhook-Timestamp": {now}}
	if e.authorization != "" {
		req.Header.Set("Authorization", e.authorization)
	}
	if e.key != nil {
		req.Header.Set("Webhook-Signature", sign(e.key, id, now, body))
	}
	answer, err := e.client.Do(req)
	if err != nil {
		return noResponse(err)
	}
	defer answer.Body.Close()
	_, _ = io.CopyN(io.Discard, answer.Body, maxAnswer) // the status alone counts
	if answer.StatusCode/100 == 2 {
		return nil
	}
	return &statusError{answer.StatusCode, retryAfter(answer.Header.Get("Retry-After"), time.Now())}
}

// noResponse describes a request that has failed, without its URL.
func noResponse(err error) error {
	if withURL := new(url.Error); errors.As(err, &withURL) {
		err = withURL.Err
	}
	return fmt.Errorf("the endpoint does not answer: %w", err)
}

// retryAfter reads the header of that name: seconds or a date.
func retryAfter(header string, now time.Time) time.Duration {
	var wait time.Duration
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		wait = time.Duration(seconds) * time.Second
	} else if at, err := http.ParseTime(header); err == nil {
		wait = at.Sub(now)
	}
	return min(max(wait, 0), maxRetryAfter)
}
