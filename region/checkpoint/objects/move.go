package objects

import (
	"context"
	"net/url"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// Move gives an object of at most 5 GiB another key, or fails with ErrNotFound. The store copies it, so half an object is never
// seen. After another error the object may be under both keys.
func (s *S3) Move(ctx context.Context, from, to string) error {
	ctx, cancel := s.within(ctx)
	defer cancel()
	bucket, whole := s.bucketKey(to)
	source := url.URL{Path: s.o.Bucket + "/" + s.o.key(from)}
	if _, err := s.client.CopyObject(ctx, &s3.CopyObjectInput{Bucket: bucket, Key: whole, CopySource: aws.String(source.EscapedPath())}); err != nil {
		return s.fail("move", from, err)
	}
	return s.deleteSome(ctx, []string{from})
}
