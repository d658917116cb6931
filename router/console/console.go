package console

import (
	"cmp"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"fmt"
	"io/fs"
	"path"
)

// Policy is the Content-Security-Policy of every file. The page loads only from this node, runs
// nothing inline, and can't turn text into markup (Trusted Types).
const Policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// front is the file served at the console's own address.
const front = "index.html"

//go:embed page
var page embed.FS

// File is one file of the console, ready to be served. Don't modify it.
type File struct {
	Type string // the Content-Type
	ETag string
	Body []byte
}

// Console has the files of the console.
type Console struct{ files map[string]File }

// New reads the embedded files.
func New() (*Console, error) {
	types := map[string]string{".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml", ".txt": "text/plain; charset=utf-8"}
	entries, err := fs.ReadDir(page, "page")
	if err != nil {
		return nil, fmt.Errorf("console: list the page's files: %w", err)
	}
	c := &Console{files: make(map[string]File, len(entries))}
	for _, e := range entries {
		body, err := fs.ReadFile(page, "page/"+e.Name())
		if err != nil {
			return nil, fmt.Errorf("console: read %s: %w", e.Name(), err)
		}
		kind, known := types[path.Ext(e.Name())]
		if !known {
			return nil, fmt.Errorf("console: %s has an unknown type: add its Content-Type", e.Name())
		}
		sum := sha256.Sum256(body)
		c.files[e.Name()] = File{Type: kind, ETag: `"` + hex.EncodeToString(sum[:8]) + `"`, Body: body}
	}
	return c, nil
}

// File finds a file by its name below the console's address; the empty name is the page.
func (c *Console) File(name string) (f File, ok bool) {
	name = cmp.Or(name, front)
	f, ok = c.files[name]
	return f, ok
}
