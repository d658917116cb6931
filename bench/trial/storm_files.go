package trial

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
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
	content := load.Noise{Seed: v.seed}.Other(version, versionBytes>>(version%3*4))
	sum, err := load.SHA256(content.Reader())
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
	return v.upload(ctx, cl, fmt.Sprint(briefFolder, version), content.Other(0, 100), time.Second)
}

func (v *fileVersions) upload(ctx context.Context, cl *client.Client, path string, content load.Noise, retain time.Duration) error {
	o := client.PutFileOptions{Key: client.NewID(), Retain: retain}
	return persist(ctx, featurePause, func() error {
		_, err := cl.Files(v.group).Put(ctx, path, content.Reader(), o)
		if client.HasCode(err, "upload_conflict") { // a jump of the clocks has ended the upload
			o.Key = client.NewID()
			return fmt.Errorf("%w: %v", errAgain, err)
		}
		return err
	})
}

// get makes a download, which a fault or a replacement may break off.
func (v *fileVersions) get(ctx context.Context, cl *client.Client) error {
	await.Sleep(ctx, featurePause)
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
	sum, err := load.SHA256(body)
	if err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.downloads = append(v.downloads, download{sum, first, len(v.sums) - 1})
	return nil
}

const (
	uploadPause = time.Second
	// sealedBytes is more than a piece, so the log gets the upload's hash before the body has ended.
	sealedBytes = 300 << 10
)

// uploadTrial lists, cancels and seals uploads during a storm. A fault only ends a round. Each has
// keys of its own, so a late request can't disturb the next one.
type uploadTrial struct {
	cluster *cluster.Cluster
	group   string

	rounds, cancelled, sealed int
	wrong                     check.Finding
	lost                      []string // a jump of the clocks explains these
}

func (t *uploadTrial) work(ctx context.Context, stop <-chan struct{}) error {
	return await.Repeat(ctx, stop, func() error {
		await.Sleep(ctx, uploadPause)
		t.rounds++
		return errors.Join(unlessTemporary(t.cancel(ctx)), t.seal(ctx))
	})
}

// cancel begins an upload, and cancels all that are listed. It sends two parts, because a late copy of
// the first one may begin the upload again.
func (t *uploadTrial) cancel(ctx context.Context) error {
	files, path := t.cluster.Client().Files(t.group), fmt.Sprint("open/", t.rounds)
	for _, part := range []string{"bytes 0-0/*", "bytes 1-1/*"} {
		if status, _ := t.put(ctx, path, []byte{0}, http.Header{"Content-Range": {part}}); status != http.StatusAccepted {
			return nil
		}
	}
	listed := false
	for u, err := range files.Uploads(ctx, client.ListUploadsOptions{Prefix: "open/"}) {
		if err == nil {
			listed = listed || u.Path == path
			_, err = files.CancelUpload(ctx, u.Path, u.ID, client.CancelUploadOptions{})
		}
		if err != nil {
			return err
		}
	}
	if !listed {
		t.lost = append(t.lost, path)
		return nil
	}
	for u, err := range files.Uploads(ctx, client.ListUploadsOptions{Prefix: path}) {
		if err != nil {
			return err
		}
		if u.Received == 2 {
			t.wrong.Add("the cancelled upload to %s is still there", path)
		}
	}
	t.cancelled++
	return nil
}

// seal sends a file with the hash of its compressed bytes, which the node must withdraw at the end.
func (t *uploadTrial) seal(ctx context.Context) error {
	content := fmt.Appendf(make([]byte, sealedBytes), "%d", t.rounds)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if _, err := w.Write(content); err != nil || w.Close() != nil {
		return errors.New("compressing an upload has failed")
	}
	sum := sha256.Sum256(packed.Bytes())
	status, answer := t.put(ctx, "sealed", packed.Bytes(), http.Header{
		"Content-Encoding": {"gzip"}, "Repr-Digest": {"sha-256=:" + base64.StdEncoding.EncodeToString(sum[:]) + ":"},
	})
	switch stored := status == http.StatusOK || status == http.StatusCreated; {
	case stored && bytes.Contains(answer, fmt.Appendf(nil, "%x", sha256.Sum256(content))):
		t.sealed++
	case stored || status == http.StatusUnprocessableEntity:
		t.wrong.Add("a compressed upload got %d %s", status, answer)
	}
	return nil
}

// put makes one attempt at the node of this round. The status is 0 if there is no whole answer.
func (t *uploadTrial) put(ctx context.Context, path string, body []byte, header http.Header) (status int, answer []byte) {
	ctx, cancel := context.WithTimeout(ctx, operationTime)
	defer cancel()
	servers := t.cluster.Servers()
	base, wrongServer := client.BaseURL(servers[t.rounds%len(servers)])
	req, err := http.NewRequestWithContext(ctx, http.MethodPut, base+"/v1/groups/"+t.group+"/files/"+path, bytes.NewReader(body))
	if err = errors.Join(wrongServer, err); err != nil {
		t.wrong.Add("%v", err)
		return 0, nil
	}
	req.Header = header
	req.Header.Set("Idempotency-Key", fmt.Sprint(path, "-", t.rounds))
	resp, err := t.cluster.Do(req)
	if err != nil {
		return 0, nil
	}
	defer resp.Body.Close()
	if answer, err = io.ReadAll(resp.Body); err != nil {
		return 0, nil
	}
	return resp.StatusCode, answer
}

// check makes a last round without faults, so that even a short storm has one that must succeed.
func (t *uploadTrial) check(ctx context.Context, clocksJumped bool) (check.Result, error) {
	t.rounds++
	if err := errors.Join(t.cancel(ctx), t.seal(ctx)); err != nil {
		return check.Result{}, fmt.Errorf("uploads in %s: %w", t.group, err)
	}
	if len(t.lost) > 0 && !clocksJumped {
		t.wrong.Add("the acknowledged uploads to %v were not listed", t.lost)
	}
	if t.cancelled == 0 || t.sealed == 0 {
		t.wrong.Add("no round has succeeded")
	}
	return t.wrong.Result("uploads_end", "%d cancelled and %d sealed in %d rounds", t.cancelled, t.sealed, t.rounds), nil
}
