package client

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

var (
	// ErrEndpoint refuses a list of endpoints that is empty, or one that is not HOST:PORT.
	ErrEndpoint = errors.New("no usable endpoint")
	// ErrAccess says that the folder of WithAccess or AccessVariable can't be used.
	ErrAccess = errors.New("the credentials directory (" + AccessVariable + ") can't be used")
	// ErrClosed says that the Client was closed.
	ErrClosed = errors.New("the client is closed")
	// ErrNoAnswer says that no node answered, or none was able to, in time. It wraps what the last one said.
	ErrNoAnswer = errors.New("no node responded in time")
	// ErrCutShort says that a scan broke off after some of its rows: they are not the whole answer.
	ErrCutShort = errors.New("the response ended before all rows were received, so the result is incomplete and the read must be repeated")
	// ErrBehind says that an answer does not reflect what the session has seen before.
	ErrBehind = errors.New("the node's result is stale: the node lags behind a result that this client has already read")
)

// Detail returns the details attached to an error's gRPC status, or nil.
func Detail(err error) *watershedv1.ErrorDetail {
	for _, d := range status.Convert(err).Details() {
		if detail, ok := d.(*watershedv1.ErrorDetail); ok {
			return detail
		}
	}
	return nil
}

// maxRetryAfter bounds the wait that a node may ask for.
const maxRetryAfter = 30 * time.Second

// RetryAfter returns how long to wait before retrying a call that a node refused for lack of resources. ok is false for any
// other error. A Client's calls wait by themselves, as long as they have time.
func RetryAfter(err error) (wait time.Duration, ok bool) {
	s := status.Convert(err)
	if s.Code() != codes.ResourceExhausted {
		return 0, false
	}
	for _, d := range s.Details() {
		if info, ok := d.(*errdetails.RetryInfo); ok {
			return min(max(info.GetRetryDelay().AsDuration(), 0), maxRetryAfter), true
		}
	}
	return 0, false
}

// said is a node's error that prints only the node's message.
type said struct{ error }

func (e said) Error() string { return plainly(status.Convert(e.error).Message()) }

// dialing is what gRPC says of a node that can't be reached: address, and cause behind a colon.
var dialing = regexp.MustCompile(`^connection error: desc = "transport: Error while dialing: dial tcp ([^ ]+): (?:connect: )?(.*)"$`)

// handshaking is what gRPC says of a TLS handshake that has failed: the cause, in quotes.
var handshaking = regexp.MustCompile(`^connection error: desc = ("transport: authentication handshake failed: .*")$`)

// plainly strips the names of intermediate layers from a message.
func plainly(message string) string {
	if m := dialing.FindStringSubmatch(message); m != nil {
		return "can't reach " + m[1] + ": " + m[2]
	}
	if m := handshaking.FindStringSubmatch(message); m != nil {
		if cause, err := strconv.Unquote(m[1]); err == nil {
			return "no TLS with " + strings.TrimPrefix(cause, "transport: authentication handshake failed: ")
		}
	}
	return message
}

func (e said) Unwrap() error { return e.error }

// inWords makes an error that is a gRPC status read as its message. It stays that status.
func inWords(err error) error {
	if _, ok := err.(interface{ GRPCStatus() *status.Status }); ok {
		return said{err}
	}
	return err
}
