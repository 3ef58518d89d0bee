package s3

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// Grant allows GuestKey these actions on the bucket and its objects, and no others. Call it first while the bucket is empty. It
// skips the test on MinIO.
func (s *Server) Grant(t testing.TB, actions ...string) {
	t.Helper()
	if minio() {
		t.Skip("MinIO has no guest")
	}
	list, _ := json.Marshal(actions) // texts never fail
	policy := fmt.Sprintf(`{"Statement": [{"Effect": "Allow", "Principal": [%q], "Action": %s, "Resource": ["arn:aws:s3:::%s", "arn:aws:s3:::%[3]s/*"]}]}`,
		GuestKey, list, Bucket)
	root := s3.New(s3.Options{BaseEndpoint: new("http://" + s.addr), Region: "us-east-1", UsePathStyle: true,
		Credentials: credentials.NewStaticCredentialsProvider(AccessKey, SecretKey, "")})
	if os.Remove(s.data()) == nil { // a bare folder has no ACL, without which the server copies nothing for a user
		if _, err := root.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: new(Bucket)}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := root.PutBucketPolicy(t.Context(), &s3.PutBucketPolicyInput{Bucket: new(Bucket), Policy: &policy}); err != nil {
		t.Fatal(err)
	}
}
