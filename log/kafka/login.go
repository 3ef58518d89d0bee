package kafka

import (
	"context"
	"errors"
	"fmt"
	"time"

	awssdk "github.com/aws/aws-sdk-go-v2/aws"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const (
	oauthBearer = "oauthbearer"
	mskIAM      = "aws-msk-iam"
)

// mechanismOf returns the way to log in, which reads the secrets again each time. It fails if they are missing now.
func mechanismOf(s *SASL) (sasl.Mechanism, error) {
	switch s.Mechanism {
	case oauthBearer:
		token, err := tokensOf(s)
		return bearer{oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
			text, err := token(ctx)
			return oauth.Auth{Token: text, Extensions: s.Extensions}, err
		})}, err
	case mskIAM:
		return iam(s.Role)
	}
	login := func(context.Context) (scram.Auth, error) {
		password, err := s.Password.Resolve()
		if err != nil {
			return scram.Auth{}, fmt.Errorf("sasl.password: %w", err)
		}
		return scram.Auth{User: s.User, Pass: password}, nil
	}
	_, err := login(context.Background())
	switch s.Mechanism {
	case "plain":
		return plain.Plain(func(ctx context.Context) (plain.Auth, error) {
			auth, err := login(ctx)
			return plain.Auth{User: auth.User, Pass: auth.Pass}, err
		}), err
	case "scram-sha-256":
		return scram.Sha256(login), err
	default:
		return scram.Sha512(login), err
	}
}

// tokensOf returns what gives the token for each login.
func tokensOf(s *SASL) (func(context.Context) (string, error), error) {
	if s.Client != nil {
		source, err := s.Client.Source()
		return source.Token, err
	}
	read := func(context.Context) (string, error) {
		token, err := s.Token.Resolve()
		if err != nil {
			return "", fmt.Errorf("sasl.token: %w", err)
		}
		return token, nil
	}
	_, err := read(context.Background())
	return read, err
}

// bearer handles brokers that refuse a token with a message instead of an error code, which the library takes for a broken
// connection.
type bearer struct{ sasl.Mechanism }

// Authenticate implements sasl.Mechanism.
func (b bearer) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	s, first, err := b.Mechanism.Authenticate(ctx, host)
	return bearerSession{s}, first, err
}

type bearerSession struct{ sasl.Session }

// Challenge implements sasl.Session.
func (s bearerSession) Challenge(said []byte) (done bool, answer []byte, err error) {
	if len(said) > 0 {
		return false, nil, fmt.Errorf("%w: the broker says %.200q", kerr.SaslAuthenticationFailed, said)
	}
	return s.Session.Challenge(said)
}

// iam logs in with the AWS identity that the environment gives this process: keys, a profile, or the role of its container or
// machine. With that it assumes role, unless this is "". The SDK renews credentials before they expire.
func iam(role string) (sasl.Mechanism, error) {
	found, err := awsconfig.LoadDefaultConfig(context.Background())
	if err != nil {
		return nil, fmt.Errorf("sasl: %w", err)
	}
	if role != "" {
		if found.Region == "" {
			return nil, errors.New("sasl.role needs AWS_REGION: set it to the AWS region whose token service (STS) to use")
		}
		// A broker takes a renewed login only for the same principal, of which the session's name is a part.
		named := func(o *stscreds.AssumeRoleOptions) { o.RoleSessionName = "watershed" }
		early := func(o *awssdk.CredentialsCacheOptions) { o.ExpiryWindow = 5 * time.Minute }
		found.Credentials = awssdk.NewCredentialsCache(stscreds.NewAssumeRoleProvider(sts.NewFromConfig(found), role, named), early)
	}
	return aws.ManagedStreamingIAM(func(ctx context.Context) (aws.Auth, error) {
		keys, err := found.Credentials.Retrieve(ctx)
		if err != nil {
			return aws.Auth{}, fmt.Errorf("sasl: no credentials for %s: %w", mskIAM, err)
		}
		return aws.Auth{AccessKey: keys.AccessKeyID, SecretKey: keys.SecretAccessKey, SessionToken: keys.SessionToken, UserAgent: "watershed"}, nil
	}), nil
}
