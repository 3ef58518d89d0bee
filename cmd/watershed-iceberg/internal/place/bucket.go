package place

import (
	"context"
	"strings"

	"github.com/watershed-db/watershed/internal/objects"
)

// bucket is a Place in an object store.
type bucket struct {
	*objects.S3
	at objects.Location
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
