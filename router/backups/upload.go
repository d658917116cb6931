package backups

import (
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	// minPartBytes is the smallest part size, and so the unit of a retry. A bucket accepts maxParts
	// parts, so larger files use larger parts.
	minPartBytes = 16 << 20
	maxParts     = 10_000
	// A store may need minutes to join the parts. It may be silent joinFactor times as long as
	// otherwise, or send blanks until joinWait is over.
	joinFactor = 30
	joinWait   = time.Hour
	// abortWait is short, because a stopping node waits for it.
	abortWait = 2 * time.Second
)

// piece is the body of one request, with its checksums. Object lock demands the MD5.
type piece struct {
	content           *io.SectionReader
	md5, etag, sha256 string
}

func pieceOf(from io.ReaderAt, offset, size int64) (piece, error) {
	p := piece{content: io.NewSectionReader(from, offset, size)}
	sum, signed := md5.New(), sha256.New()
	_, err := io.Copy(io.MultiWriter(sum, signed), p.reader())
	p.md5 = base64.StdEncoding.EncodeToString(sum.Sum(nil))
	p.etag = hex.EncodeToString(sum.Sum(nil))
	p.sha256 = hex.EncodeToString(signed.Sum(nil))
	return p, err
}

func (p piece) reader() io.Reader { return io.NewSectionReader(p.content.Outer()) }

// putWhole stores a file with a single request.
func (b *bucket) putWhole(ctx context.Context, name string, from io.ReaderAt, size int64) error {
	p, err := pieceOf(from, 0, size)
	if err != nil {
		return err
	}
	options := minio.PutObjectOptions{DisableContentSha256: true} // signed as a whole, not in chunks
	err = b.do(ctx, mayPut, func(ctx context.Context) error {
		_, err := b.core.PutObject(ctx, b.name, b.prefix+name, p.reader(), size, p.md5, p.sha256, options)
		return err
	})
	if err != nil {
		return fmt.Errorf("write %s to the bucket %s: %w", name, b.name, err)
	}
	return nil
}

// upload sends a file in parts.
type upload struct {
	*bucket
	key, id   string
	resumable bool           // a later call will look for it, and can find it
	there     map[int]string // the checksums of the parts that an earlier call has sent
}

// put uploads a file. It appears in the bucket only after all parts have arrived.
func (b *bucket) put(ctx context.Context, file, name string, resume bool, progress func(sent, all int64)) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	size := info.Size()
	if size <= minPartBytes {
		if err := b.putWhole(ctx, name, f, size); err != nil {
			return err
		}
		progress(size, size)
		return nil
	}
	u := &upload{bucket: b, key: b.prefix + name, there: map[int]string{}}
	if resume {
		if err := u.find(ctx); err != nil && !IsRefused(err) {
			return err
		}
	}
	err = u.send(ctx, f, size, progress)
	if err == nil {
		return nil
	}
	u.giveUp(ctx)
	return fmt.Errorf("write %s to the bucket %s: %w", name, b.name, err)
}

// giveUp removes the parts of a failed upload, unless a later call will use them.
func (u *upload) giveUp(ctx context.Context) {
	if u.id == "" || u.resumable {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortWait)
	defer cancel()
	_ = u.abort(ctx, u.key, u.id) // if this fails too, a sweep or a lifecycle rule removes the parts
}

// find looks for an unfinished upload of the file, and for its parts.
func (u *upload) find(ctx context.Context) error {
	begun, err := u.uploads(ctx, u.key)
	if err != nil {
		return err
	}
	u.resumable = true
	i := slices.IndexFunc(begun, func(other minio.ObjectMultipartInfo) bool { return other.Key == u.key })
	if i < 0 {
		return nil
	}
	u.id = begun[i].UploadID
	for from := 0; ; {
		var page minio.ListObjectPartsResult
		err := u.do(ctx, mayListParts, func(ctx context.Context) (err error) {
			page, err = u.core.ListObjectParts(ctx, u.name, u.key, u.id, from, 1000)
			return err
		})
		if err != nil {
			return fmt.Errorf("list the uploaded parts: %w", err)
		}
		for _, p := range page.ObjectParts {
			u.there[p.PartNumber] = strings.Trim(p.ETag, `"`)
		}
		if !page.IsTruncated || page.NextPartNumberMarker <= from {
			return nil
		}
		from = page.NextPartNumberMarker
	}
}

// begin gets an id for the upload, unless it has one.
func (u *upload) begin(ctx context.Context) error {
	if u.id != "" {
		return nil
	}
	err := u.do(ctx, mayPut, func(ctx context.Context) (err error) {
		u.id, err = u.core.NewMultipartUpload(ctx, u.name, u.key, minio.PutObjectOptions{})
		return err
	})
	if err != nil {
		return fmt.Errorf("begin the upload: %w", err)
	}
	return nil
}

func (u *upload) send(ctx context.Context, f io.ReaderAt, size int64, progress func(sent, all int64)) error {
	if err := u.begin(ctx); err != nil {
		return err
	}
	each := max(minPartBytes, (size/maxParts+1<<20)&^(1<<20-1))
	var parts []minio.CompletePart
	for at := int64(0); at < size; at += each {
		p, err := pieceOf(f, at, min(each, size-at))
		if err != nil {
			return err
		}
		number := len(parts) + 1
		etag, err := u.sendPart(ctx, number, p)
		if err != nil {
			return fmt.Errorf("part %d: %w", number, err)
		}
		parts = append(parts, minio.CompletePart{PartNumber: number, ETag: etag})
		progress(at+p.content.Size(), size)
	}
	if err := u.complete(ctx, parts, size); err != nil {
		return fmt.Errorf("complete the upload: %w", err)
	}
	return nil
}

func (u *upload) sendPart(ctx context.Context, number int, p piece) (etag string, err error) {
	if u.there[number] == p.etag {
		return p.etag, nil
	}
	options := minio.PutObjectPartOptions{Md5Base64: p.md5, Sha256Hex: p.sha256, DisableContentSha256: true}
	err = u.do(ctx, mayPut, func(ctx context.Context) error {
		sent, err := u.core.PutObjectPart(ctx, u.name, u.key, u.id, number, p.reader(), p.content.Size(), options)
		etag = sent.ETag
		return err
	})
	return etag, err
}

// complete joins the parts and checks the size of the result.
func (u *upload) complete(ctx context.Context, parts []minio.CompletePart, size int64) error {
	ctx, cancel := context.WithTimeout(ctx, joinWait)
	defer cancel()
	long := joinFactor * u.pace.silence
	release, err := pace{silence: long, perByte: long}.run(ctx, func(ctx context.Context) error {
		_, err := u.core.CompleteMultipartUpload(ctx, u.name, u.key, u.id, parts, minio.PutObjectOptions{})
		return err
	})
	release()
	maybeDone := answerOf(err).Code == minio.NoSuchUpload // by a request whose answer was lost
	if err != nil && !maybeDone {
		return withRemedy(err, mayPut)
	}
	unconfirmed := u.do(ctx, mayGet, func(ctx context.Context) error {
		had, err := u.core.StatObject(ctx, u.name, u.key, minio.StatObjectOptions{})
		if err == nil && had.Size != size {
			err = fmt.Errorf("the bucket has %d bytes of %d", had.Size, size)
		}
		return err
	})
	if unconfirmed != nil && maybeDone {
		return err
	}
	return unconfirmed
}

func (b *bucket) abort(ctx context.Context, key, id string) error {
	err := b.do(ctx, mayAbort, func(ctx context.Context) error { return b.core.AbortMultipartUpload(ctx, b.name, key, id) })
	if answerOf(err).Code == minio.NoSuchUpload {
		return nil
	}
	return err
}

// uploads lists the unfinished uploads whose keys have a prefix.
func (b *bucket) uploads(ctx context.Context, prefix string) (out []minio.ObjectMultipartInfo, err error) {
	for key, id := "", ""; ; {
		var page minio.ListMultipartUploadsResult
		err := b.do(ctx, mayListUploads, func(ctx context.Context) (err error) {
			page, err = b.core.ListMultipartUploads(ctx, b.name, prefix, key, id, "", 1000)
			return err
		})
		if answerOf(err).Code == minio.NoSuchUpload {
			return out, nil // some servers return this if the bucket never had an upload
		}
		if err != nil {
			return nil, fmt.Errorf("list unfinished uploads in the bucket %s: %w", b.name, err)
		}
		out = append(out, page.Uploads...)
		if !page.IsTruncated || page.NextKeyMarker == key && page.NextUploadIDMarker == id {
			return out, nil
		}
		key, id = page.NextKeyMarker, page.NextUploadIDMarker
	}
}

// sweep removes a group's abandoned uploads, where rights allow. The empty group stands for all
// backups in the whole place, because nobody else looks after a cluster's former folders.
func (b *bucket) sweep(ctx context.Context, group string, now time.Time) error {
	prefix := b.root
	if group != "" {
		prefix = b.prefix + group // also lists groups with longer names
	}
	begun, err := b.uploads(ctx, prefix)
	if err != nil && !IsRefused(err) {
		return err
	}
	for _, u := range begun {
		name := path.Base(u.Key)
		file, _ := read(name)
		ours := isOurs(name) && (group == "" || file.Group == group)
		old := !u.Initiated.IsZero() && now.Sub(u.Initiated) > abandoned // without a time, it may be running
		if !ours || !old {
			continue
		}
		if err := b.abort(ctx, u.Key, u.UploadID); err != nil && !IsRefused(err) {
			return fmt.Errorf("remove an unfinished upload from the bucket %s: %w", b.name, err)
		}
	}
	return nil
}
