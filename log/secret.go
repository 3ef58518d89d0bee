package log

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
)

// maxSecretBytes bounds the file that a secret is read from.
const maxSecretBytes = 64 << 10

// Secret names the place of a secret: env:NAME is an environment variable, file:PATH a file, whose trailing newline does not
// count. The secret itself is never kept: every use reads it again.
type Secret string

// Validate checks that s names a secret. Its error never repeats s, which might be the secret itself.
func (s Secret) Validate() error {
	scheme, name, ok := strings.Cut(string(s), ":")
	switch {
	case s == "":
		return errors.New("the reference to the secret is missing: want env:NAME or file:PATH")
	case !ok || (scheme != "env" && scheme != "file"):
		return errors.New("the setting must be a reference to a secret (env:NAME or file:PATH), not the secret itself")
	case name == "":
		return fmt.Errorf("the reference to the secret is incomplete: nothing follows the scheme %s; want env:NAME or file:PATH", scheme)
	}
	return nil
}

// Resolve returns the secret.
func (s Secret) Resolve() (string, error) {
	if err := s.Validate(); err != nil {
		return "", err
	}
	scheme, name, _ := strings.Cut(string(s), ":")
	if scheme == "env" {
		v, ok := os.LookupEnv(name)
		if !ok || v == "" {
			return "", fmt.Errorf("environment variable %s is not set", name)
		}
		return v, nil
	}
	f, err := os.Open(name)
	if err != nil {
		return "", fmt.Errorf("read secret: %w", err)
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxSecretBytes+1))
	if err != nil {
		return "", fmt.Errorf("read secret: %w", err)
	}
	if len(b) > maxSecretBytes {
		return "", fmt.Errorf("read secret: %s is longer than %d bytes", name, maxSecretBytes)
	}
	if b = bytes.TrimRight(b, "\r\n"); len(b) == 0 {
		return "", fmt.Errorf("read secret: %s is empty", name)
	}
	return string(b), nil
}

// String returns the secret's name, or "(redacted)" if s is not one, so that a password put here by mistake is not shown.
func (s Secret) String() string {
	if s == "" || s.Validate() == nil {
		return string(s)
	}
	return "(redacted)"
}

// GoString is String: %#v must not show more.
func (s Secret) GoString() string { return s.String() }
