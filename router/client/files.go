package client

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"strings"
	"time"
)

// Files refers to the files of a group. It is safe for concurrent use.
type Files struct {
	client *Client
	group  string
}

// Files returns a reference to a group's files. It sends no request.
func (c *Client) Files(group string) *Files { return &Files{c, group} }

// FileInfo describes a file.
type FileInfo struct {
	Path     string    `json:"path"`
	Size     int64     `json:"size"`
	SHA256   string    `json:"sha256"` // in hexadecimal digits
	Type     string    `json:"type"`
	Revision uint64    `json:"revision"` // at which the file was stored
	Modified time.Time `json:"modified"`
	Expires  time.Time `json:"expires,omitzero"` // zero: never
}

// fileProblem is a problem that the client has found itself, with the code that a node would use.
func fileProblem(status int, code, format string, args ...any) *Problem {
	return &Problem{Status: status, Code: code, Outcome: NotApplied, Detail: fmt.Sprintf(format, args...)}
}

// locate returns the URL path of a file, and checks the hashes of a call. It refuses paths that a
// proxy would rewrite to those of other files.
func (f *Files) locate(path string, hashes ...string) (string, error) {
	names := strings.Split(path, "/")
	for _, name := range names {
		if name == "" || name == "." || name == ".." {
			return "", fileProblem(http.StatusBadRequest, "malformed",
				`%q: a path is names with single slashes between them, such as invoices/7.pdf; "." and ".." are no names`, path)
		}
	}
	for _, h := range hashes {
		if h != "" && !isSHA256(h) {
			return "", fileProblem(http.StatusBadRequest, "malformed", "%q is no SHA-256: write 64 hexadecimal digits, as sha256sum prints them", h)
		}
	}
	return groupPath(f.group, append([]string{"files"}, names...)...), nil
}

func isSHA256(text string) bool {
	raw, err := hex.DecodeString(text)
	return err == nil && len(raw) == sha256.Size
}

// setTag sets a condition, unless the hash is empty.
func setTag(h http.Header, name, hash string) {
	if hash != "" {
		h.Set(name, `"`+strings.ToLower(hash)+`"`)
	}
}

// Stat describes a file. If there is none, the error has the code "unknown_file".
func (f *Files) Stat(ctx context.Context, path string) (*FileInfo, error) {
	if _, err := f.locate(path); err != nil {
		return nil, err
	}
	// A path is the first with itself as the prefix. A refusal of HEAD wouldn't say why.
	page, err := f.Page(ctx, ListFilesOptions{Prefix: path, PageSize: 1})
	if err != nil {
		return nil, err
	}
	if len(page.Files) == 0 || page.Files[0].Path != path {
		return nil, fileProblem(http.StatusNotFound, "unknown_file", "there is no file at this path")
	}
	return &page.Files[0], nil
}

// RemoveFileOptions are the options of Files.Remove.
type RemoveFileOptions struct {
	IfMatch string // remove the file only if it has this SHA-256
	// Key makes it safe to call Remove again after an unknown outcome. Empty means a new one, which
	// an error has as its ID.
	Key string
}

// Remove removes a file, and returns the revision of that change. If there is no file, the error
// has the code "unknown_file".
func (f *Files) Remove(ctx context.Context, path string, o RemoveFileOptions) (revision uint64, err error) {
	ctx = f.client.withCaller(ctx)
	target, err := f.locate(path, o.IfMatch)
	if err != nil {
		return 0, err
	}
	t := f.client.newTransfer(cmp.Or(o.Key, NewID()))
	r := &call{method: http.MethodDelete, path: target, header: http.Header{"Idempotency-Key": {t.key}}, write: true}
	setTag(r.header, "If-Match", o.IfMatch)
	var removed struct{ Revision uint64 }
	r.read = func(a *answer) error {
		if json.Unmarshal(a.body, &removed) != nil || removed.Revision == 0 {
			return errors.New("the answer has no revision: " + excerpt(a.body))
		}
		return nil
	}
	for {
		err := t.exchange(ctx, r, nil)
		if err == nil {
			return removed.Revision, nil
		}
		if err = t.failed(ctx, r, err); err != nil {
			return 0, err
		}
	}
}

// ListFilesOptions select files.
type ListFilesOptions struct {
	ReadOptions
	Prefix   string // only paths that begin with it
	After    string // only paths after it
	PageSize int    // files per request of Page; 0: the server's default
}

// FilePage is a part of a group's files, in the order of their paths.
type FilePage struct {
	Revision uint64     `json:"revision"`
	Files    []FileInfo `json:"files"`
	Next     string     `json:"next,omitempty"`  // After for the next page; empty on the last
	Usage    *FileUsage `json:"usage,omitempty"` // nil unless the caller may read all that it counts
}

// FileUsage is what the prefix's folder stores, or else the whole group.
type FileUsage struct {
	Folder      string `json:"folder,omitempty"`
	Files       int64  `json:"files"`
	Bytes       int64  `json:"bytes"`
	Uploads     int64  `json:"uploads"` // unfinished ones
	UploadBytes int64  `json:"upload_bytes"`
	Quota       int64  `json:"quota,omitempty"` // 0: none
}

// Page returns one page of files, and the usage.
func (f *Files) Page(ctx context.Context, o ListFilesOptions) (*FilePage, error) {
	return f.page(ctx, o, nil)
}

// WholePage is Page without a limit on the number of files, so they are all of one revision. Only a list
// of over 16 MiB has a next page.
func (f *Files) WholePage(ctx context.Context, o ListFilesOptions) (*FilePage, error) {
	return f.page(ctx, o, wholeList())
}

// wholeList returns the header that asks for all pages in one answer, and so at one revision.
// Nodes of earlier versions ignore it, and a list of over 16 MiB still has a next page.
func wholeList() http.Header { return http.Header{"Prefer": {"list=whole"}} }

func (f *Files) page(ctx context.Context, o ListFilesOptions, header http.Header) (*FilePage, error) {
	q := o.values()
	setText(q, "prefix", o.Prefix)
	setText(q, "after", o.After)
	setNumber(q, "limit", o.PageSize)
	var page FilePage
	_, err := f.client.do(ctx, &call{method: http.MethodGet, path: groupPath(f.group, "files"), query: q, header: header, read: func(a *answer) error {
		page = FilePage{}
		if json.Unmarshal(a.body, &page) != nil || page.Files == nil || page.Next != "" && page.Next <= o.After {
			return errors.New("the answer is not the next page of files: " + excerpt(a.body))
		}
		return nil
	}})
	if err != nil {
		return nil, err
	}
	return &page, nil
}

// List iterates over all files. It reads them at once, at one revision, unless they are more than about
// 60,000. An error ends the iteration. For only the first few, use Page.
func (f *Files) List(ctx context.Context, o ListFilesOptions) iter.Seq2[*FileInfo, error] {
	ctx = f.client.KeepCaller(ctx)
	return func(yield func(*FileInfo, error) bool) {
		for o := o; ; {
			page, err := f.WholePage(ctx, o)
			if err != nil {
				yield(nil, err)
				return
			}
			for i := range page.Files {
				if !yield(&page.Files[i], nil) {
					return
				}
			}
			if o.After = page.Next; o.After == "" {
				return
			}
		}
	}
}
