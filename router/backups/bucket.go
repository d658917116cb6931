package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	// abandoned is the age at which an unfinished upload or file is removed, because its node is
	// gone.
	abandoned = 7 * 24 * time.Hour
	// resumePatience is how long a download is retried, every resumePause. It outlasts a server
	// restart.
	resumePatience = 2 * time.Minute
	resumePause    = 250 * time.Millisecond
)

// bucket stores backups on an S3 server.
type bucket struct {
	core     minio.Core
	name     string
	prefix   string // of all keys; empty or ending in a slash
	root     string // the prefix of the whole place, also in the store of a folder
	pace     pace
	found    *findings
	listings *atomic.Int32 // under way, in all folders of the place
	// patience is how long an interrupted download is retried.
	patience time.Duration
}

// newBucket parses s3://BUCKET/PREFIX?endpoint=URL&region=NAME. The address overrides the
// settings.
func newBucket(place string, on Server) (*bucket, error) {
	u, err := url.Parse(place)
	switch {
	case err != nil: // the error may quote a secret
		return nil, errors.New("the place for backups begins with s3:// and can't be read: write s3://BUCKET/PREFIX")
	case u.User != nil || strings.Contains(u.Host, ":"):
		return nil, errors.New("the place for backups has a password in its address: write s3://BUCKET/PREFIX, and give the keys in the file that backup.credentials names")
	case u.Host == "":
		return nil, errors.New("the place for backups names no bucket: write s3://BUCKET/PREFIX")
	}
	for name := range u.Query() {
		if name != "endpoint" && name != "region" {
			return nil, errors.New("the s3:// address has an unknown parameter: only endpoint and region are known")
		}
	}
	on.Endpoint, on.Region = cmp.Or(u.Query().Get("endpoint"), on.Endpoint), cmp.Or(u.Query().Get("region"), on.Region)
	found := new(findings)
	client, err := connect(on, found)
	if err != nil {
		return nil, err
	}
	b := &bucket{core: minio.Core{Client: client}, name: u.Host, prefix: strings.Trim(path.Clean("/"+u.Path), "/"), patience: resumePatience}
	if b.prefix != "" {
		b.prefix += "/"
	}
	b.root, b.found, b.listings = b.prefix, found, new(atomic.Int32)
	b.pace = pace{silence: DefaultPatience, perByte: byteTime}
	return b, nil
}

func (b *bucket) list(ctx context.Context, prefix string) (out []Backup, err error) {
	b.listings.Add(1)
	defer b.listings.Add(-1)
	var listing []minio.ObjectInfo
	err = b.do(ctx, mayList, func(ctx context.Context) error {
		listing = nil
		for o := range b.core.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: b.prefix + prefix}) {
			if o.Err != nil {
				return o.Err
			}
			listing = append(listing, o)
		}
		return ctx.Err() // the library ends a cancelled listing as if it were complete
	})
	if err != nil {
		return nil, fmt.Errorf("list the backups in the bucket %s: %w", b.name, err)
	}
	b.found.noteClasses(b.prefix+prefix, listing)
	for _, o := range listing {
		out = append(out, Backup{Name: strings.TrimPrefix(o.Key, b.prefix), Bytes: o.Size})
	}
	return out, nil
}

// lacks reports whether a listing proves that a file doesn't exist.
func (b *bucket) lacks(ctx context.Context, name string) bool {
	list, err := b.list(ctx, name)
	return err == nil && !slices.ContainsFunc(list, func(f Backup) bool { return f.Name == name })
}

// remove leaves a file's versions alone, because they protect against mistakes and stolen keys.
func (b *bucket) remove(ctx context.Context, name string) error {
	err := b.do(ctx, mayDelete, func(ctx context.Context) error {
		return b.core.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{})
	})
	answer := answerOf(err)
	gone := answer.StatusCode == http.StatusNotFound && answer.Code != minio.NoSuchBucket // some stores say so to a repeated delete
	if err != nil && !gone {
		return fmt.Errorf("remove %s from the bucket %s: %w", name, b.name, err)
	}
	return nil
}
