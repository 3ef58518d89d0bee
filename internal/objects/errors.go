package objects

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/smithy-go"
)

// fail describes a failure for people, followed by the server's message without request ids.
func (s *S3) fail(doing, key string, err error) error {
	hint, kind := kindOf(err)
	if kind == ErrCredentials {
		s.credentials.Invalidate() // they may have been renewed since
	}
	switch {
	case s.client.Options().Region == "":
		return fmt.Errorf("%s %s in %s: %w", doing, key, s.o.Location, ErrRegion)
	case errors.Is(err, context.Canceled):
		return fmt.Errorf("%s %s: %w", doing, key, context.Canceled)
	case kind == nil:
		return fmt.Errorf("%s %s in %s: %s: %w", doing, key, s.o.Location, server(err), cause(err))
	case kind == ErrNotFound || kind == ErrExists:
		return fmt.Errorf("%s %s: %w", doing, key, kind)
	}
	return fmt.Errorf("%s %s in %s: %w: %s", doing, key, s.o.Location, kind, hint)
}

// server returns the server's own message, shortened.
func server(err error) string {
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		return api.ErrorCode() + ": " + api.ErrorMessage()
	}
	return "no answer"
}

// cause returns what a request failed for, without the library's words around it.
func cause(err error) error {
	if operation, ok := errors.AsType[*smithy.OperationError](err); ok && operation.Err != nil {
		return operation.Err
	}
	return err
}

// kindOf classifies the library's error; nil if it is none of this package's.
func kindOf(err error) (hint string, kind error) {
	code := ""
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		code = api.ErrorCode()
	}
	status := 0
	if response, ok := errors.AsType[*awshttp.ResponseError](err); ok {
		status = response.HTTPStatusCode()
	}
	switch code {
	case "NoSuchBucket":
		return "make it, or correct the configuration", ErrBucket
	case "RequestTimeTooSkewed", "RequestExpired":
		return "set the clock", ErrClock
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken", "InvalidToken", "AuthFailure":
		return "the store answers " + code, ErrCredentials
	case "AccessDenied":
		return "the credentials need to read, write, list and delete there", ErrDenied
	case "PreconditionFailed", "ConditionalRequestConflict":
		return "", ErrExists
	case "NoSuchKey", "NotFound":
		return "", ErrNotFound
	case "SlowDown", "ServiceUnavailable", "RequestLimitExceeded", "Throttling", "TooManyRequestsException":
		return "the store answers " + code, ErrBusy
	}
	switch status {
	case http.StatusNotFound:
		return "", ErrNotFound
	case http.StatusPreconditionFailed:
		return "", ErrExists
	case http.StatusForbidden:
		return "the credentials need to read, write, list and delete there", ErrDenied
	case http.StatusServiceUnavailable, http.StatusTooManyRequests:
		return fmt.Sprintf("the store answers %d", status), ErrBusy
	}
	if strings.Contains(err.Error(), "checksum did not match") { // the library has no type for that
		return "its checksum differs", ErrDamaged
	}
	if lacksCredentials(err) {
		return "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AWS_PROFILE, or give the machine a role", ErrCredentials
	}
	return "", nil
}

// lacksCredentials reports whether a request failed before it was signed. The library has no type for that.
func lacksCredentials(err error) bool {
	operation, ok := errors.AsType[*smithy.OperationError](err)
	if !ok || errors.As(err, new(*awshttp.ResponseError)) {
		return false
	}
	text := operation.Err.Error()
	return strings.Contains(text, "get identity") || strings.Contains(text, "refresh cached credentials")
}
