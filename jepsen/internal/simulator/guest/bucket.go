package guest

import (
	"bytes"
	"crypto/md5"
	"encoding/xml"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/s3"
)

// theBucket outlives the processes that serve it, as a disk would.
var theBucket = &bucket{objects: map[string]object{}, uploads: map[string]map[string][]byte{}}

// bucket is as much of S3 as internal/objects uses. It checks no signature, and lists in one page.
type bucket struct {
	objects map[string]object
	uploads map[string]map[string][]byte // the parts of each upload, by their numbers
}

type object struct {
	body     []byte
	etag     string
	modified time.Time
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

func (b *bucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	_, key, _ := strings.Cut(r.URL.Path[1:], "/")
	query := r.URL.Query()
	switch {
	case err != nil:
		refuse(w, http.StatusBadRequest, "IncompleteBody")
	case query.Has("uploads") || query.Has("uploadId"):
		b.serveUpload(w, r, key, body)
	case query.Has("delete"):
		b.deleteMany(w, body)
	case key == "":
		b.list(w, query)
	default:
		b.serveObject(w, r, key, body)
	}
}

func (b *bucket) put(w http.ResponseWriter, key string, body []byte) {
	b.objects[key] = object{body, fmt.Sprintf(`"%x"`, md5.Sum(body)), time.Now()}
	w.Header().Set("ETag", b.objects[key].etag)
}

func (b *bucket) serveObject(w http.ResponseWriter, r *http.Request, key string, body []byte) {
	old, exists := b.objects[key]
	switch match := r.Header.Get("If-Match"); {
	case r.Method == http.MethodPut && ((exists && r.Header.Get("If-None-Match") != "") || (match != "" && match != old.etag)):
		refuse(w, http.StatusPreconditionFailed, "PreconditionFailed")
	case r.Method == http.MethodPut && r.Header.Get("X-Amz-Copy-Source") != "":
		b.copy(w, key, r.Header.Get("X-Amz-Copy-Source"))
	case r.Method == http.MethodPut:
		b.put(w, key, body)
	case r.Method == http.MethodDelete:
		delete(b.objects, key)
	case !exists:
		refuse(w, http.StatusNotFound, "NoSuchKey")
	default:
		w.Header().Set("ETag", old.etag)
		http.ServeContent(w, r, "", old.modified, bytes.NewReader(old.body))
	}
}

func (b *bucket) copy(w http.ResponseWriter, key, source string) {
	source, _ = url.PathUnescape(source) // a malformed one names no object
	_, from, _ := strings.Cut(strings.TrimPrefix(source, "/"), "/")
	o, exists := b.objects[from]
	if !exists {
		refuse(w, http.StatusNotFound, "NoSuchKey")
		return
	}
	b.put(w, key, o.body)
	fmt.Fprint(w, "<CopyObjectResult/>")
}

func (b *bucket) serveUpload(w http.ResponseWriter, r *http.Request, key string, body []byte) {
	query := r.URL.Query()
	id := query.Get("uploadId")
	switch {
	case id == "" && r.Method == http.MethodGet:
		fmt.Fprint(w, "<ListMultipartUploadsResult/>")
	case id == "":
		id = strconv.Itoa(len(b.uploads))
		b.uploads[id] = map[string][]byte{}
		fmt.Fprintf(w, "<InitiateMultipartUploadResult><Bucket>%s</Bucket><Key>%s</Key><UploadId>%s</UploadId></InitiateMultipartUploadResult>",
			s3.Bucket, html.EscapeString(key), id)
	case r.Method == http.MethodPut:
		b.uploads[id][query.Get("partNumber")] = body
	case r.Method == http.MethodPost:
		var whole []byte
		for i := range len(b.uploads[id]) {
			whole = append(whole, b.uploads[id][strconv.Itoa(i+1)]...)
		}
		b.put(w, key, whole)
		fmt.Fprint(w, "<CompleteMultipartUploadResult/>")
	}
}

func (b *bucket) deleteMany(w http.ResponseWriter, body []byte) {
	var request struct {
		Keys []string `xml:"Object>Key"`
	}
	if err := xml.Unmarshal(body, &request); err != nil {
		refuse(w, http.StatusBadRequest, "MalformedXML")
		return
	}
	for _, key := range request.Keys {
		delete(b.objects, key)
	}
	fmt.Fprint(w, "<DeleteResult/>")
}

func (b *bucket) list(w http.ResponseWriter, query url.Values) {
	var page bytes.Buffer
	for _, key := range lists.SortedKeys(b.objects) {
		if o := b.objects[key]; strings.HasPrefix(key, query.Get("prefix")) && key > query.Get("start-after") {
			fmt.Fprintf(&page, "<Contents><Key>%s</Key><Size>%d</Size><LastModified>%s</LastModified></Contents>",
				html.EscapeString(key), len(o.body), o.modified.UTC().Format(time.RFC3339))
		}
	}
	fmt.Fprintf(w, "<ListBucketResult>%s</ListBucketResult>", &page)
}
