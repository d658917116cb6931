package bench

import (
	"context"
	"fmt"
	"sync"
	"time"

	"lockstep/router/client"
)

const (
	// replacedPath gets one version after another. Its folder's quota has room for few of them, so
	// uploads delete content that downloads may still need.
	replacedPath  = "replaced/file"
	replacedQuota = `{"file_folders": {"replaced": {"quota": "1MiB"}}}`
	// versionBytes is the size of the largest version: more than one piece.
	versionBytes = 300_000
	// briefFolder gets files whose retention ends at once.
	briefFolder = "brief/"
)

// fileVersions replaces a file again and again, while another client downloads it.
type fileVersions struct {
	group string
	seed  uint64

	mu           sync.Mutex
	sums         []string // of each version whose upload has begun
	acknowledged int      // the last such version
	downloads    []download
}

// download is a whole content that a client has read.
type download struct {
	sum         string
	first, last int // the versions that the file may have had meanwhile
}

func (v *fileVersions) prepare(ctx context.Context, cl *client.Client) error {
	if _, err := cl.PutGroupSettings(ctx, v.group, []byte(replacedQuota)); err != nil {
		return fmt.Errorf("setting a folder's quota: %w", err)
	}
	return v.put(ctx, cl)
}

// put uploads the next version, and a small file that expires.
func (v *fileVersions) put(ctx context.Context, cl *client.Client) error {
	version := len(v.sums)
	content := noise{seed: v.seed}.other(version, versionBytes>>(version%3*4))
	sum, err := sha256Of(content.reader())
	if err != nil {
		return err
	}
	v.mu.Lock()
	v.sums = append(v.sums, sum)
	v.mu.Unlock()
	if err := v.upload(ctx, cl, replacedPath, content, 0); err != nil {
		return err
	}
	v.mu.Lock()
	v.acknowledged = version
	v.mu.Unlock()
	return v.upload(ctx, cl, fmt.Sprint(briefFolder, version), content.other(0, 100), time.Second)
}

func (v *fileVersions) upload(ctx context.Context, cl *client.Client, path string, content noise, retain time.Duration) error {
	o := client.PutFileOptions{Key: client.NewID(), Retain: retain}
	return persist(ctx, featurePause, func() error {
		_, err := cl.Files(v.group).Put(ctx, path, content.reader(), o)
		if client.HasCode(err, "upload_conflict") { // a jump of the clocks has ended the upload
			o.Key = client.NewID()
			return fmt.Errorf("%w: %v", errAgain, err)
		}
		return err
	})
}

// get makes a download, which a fault or a replacement may break off.
func (v *fileVersions) get(ctx context.Context, cl *client.Client) error {
	rest(ctx, featurePause)
	if err := v.read(ctx, cl); err != nil && !client.HasCode(err, "changed") {
		return unlessTemporary(err)
	}
	return nil
}

func (v *fileVersions) read(ctx context.Context, cl *client.Client) error {
	v.mu.Lock()
	first := v.acknowledged
	v.mu.Unlock()
	body, err := cl.Files(v.group).Get(ctx, replacedPath, client.GetFileOptions{})
	if err != nil {
		return err
	}
	defer body.Close()
	sum, err := sha256Of(body)
	if err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.downloads = append(v.downloads, download{sum, first, len(v.sums) - 1})
	return nil
}
