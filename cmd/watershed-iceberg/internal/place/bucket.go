package place

import (
	"cmp"
	"context"
	"os"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"

	"github.com/watershed-db/watershed/internal/objects"
)

// bucket is a Place in an object store.
type bucket struct {
	*objects.S3
	at objects.Location
}

// completed fills in the endpoint and the region that package objects takes by default. Iceberg's library has other defaults.
func completed(ctx context.Context, at objects.Location) (objects.Location, error) {
	environment, err := config.LoadDefaultConfig(ctx)
	at.Endpoint = cmp.Or(at.Endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"), aws.ToString(environment.BaseEndpoint))
	if at.Endpoint != "" {
		at.Region = cmp.Or(at.Region, environment.Region, "us-east-1")
	}
	return at, err
}

// page is how many keys one request lists.
const page = 1000

// URL implements Place.
func (b bucket) URL(key string) string { return strings.TrimSuffix(b.at.String()+"/"+key, "/") }

// Properties implements Place.
func (b bucket) Properties() map[string]string {
	properties := map[string]string{}
	if b.at.Endpoint != "" {
		properties["s3.endpoint"] = b.at.Endpoint
	}
	if b.at.Region != "" {
		properties["s3.region"] = b.at.Region
	}
	return properties
}

// Folders implements Place. It takes one key of each folder, and then skips the rest: 0 is the character after the slash.
func (b bucket) Folders(ctx context.Context, prefix string) (names []string, err error) {
	for after, found := prefix, true; found && err == nil; {
		found = false
		err = b.ListAfter(ctx, prefix, after, 1, func(o objects.Info) bool {
			var name string
			if name, _, found = strings.Cut(strings.TrimPrefix(o.Key, prefix), "/"); found {
				names, after = append(names, name), prefix+name+"0"
			}
			return !found
		})
	}
	return names, err
}

// List implements Place.
func (b bucket) List(ctx context.Context, prefix, after string, each func(string) bool) error {
	return b.ListAfter(ctx, prefix, max(after, prefix), page, func(o objects.Info) bool { return each(o.Key) })
}

// Read implements Place.
func (b bucket) Read(ctx context.Context, key string, max int) ([]byte, error) {
	content, _, err := b.Get(ctx, key, max)
	return content, err
}

// ReadEnd implements Place.
func (b bucket) ReadEnd(ctx context.Context, key string, n int) ([]byte, int64, error) {
	end, err := b.GetEnd(ctx, key, n)
	if err != nil || len(end) < n {
		return end, int64(len(end)), err
	}
	info, err := b.Stat(ctx, key)
	return end, info.Size, err
}

// Create implements Place.
func (b bucket) Create(ctx context.Context, key string, content []byte) error {
	_, err := b.S3.Create(ctx, key, content)
	return err
}
