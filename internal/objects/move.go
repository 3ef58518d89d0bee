package objects

import (
	"context"
	"errors"
	"fmt"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/encoding/httpbinding"
)

// Move gives an object of at most 5 GiB another key, or fails with ErrNotFound. The store copies it, so half an object is never
// seen. After another error the object may be under both keys.
func (s *S3) Move(ctx context.Context, from, to string) error {
	ctx, cancel := s.within(ctx)
	defer cancel()
	bucket, whole := s.bucketKey(to)
	source := httpbinding.EscapePath(s.o.Bucket+"/"+s.o.key(from), false) // all but letters, digits and -._~/: stores read a + as a space
	_, err := s.client.CopyObject(ctx, &s3.CopyObjectInput{Bucket: bucket, Key: whole, CopySource: aws.String(source)})
	if err == nil {
		return s.deleteSome(ctx, []string{from})
	}
	if err = s.fail("move", from, err); !errors.Is(err, ErrNotFound) {
		return err
	}
	// Callers take a missing object for one that was moved, so the store must say it of the object itself.
	if _, err := s.Stat(ctx, from); err != nil {
		return err
	}
	return fmt.Errorf("move %s in %s: the object exists, but CopyObject reports that it does not; use an object store that supports CopyObject", from, s.o.Location)
}
