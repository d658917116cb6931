package contexts

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"lockstep/router/client"
	"lockstep/txlog/outfile"
	"lockstep/txlog/system"
)

const (
	// None is the name that chooses no context.
	None = "none"
	// Variable chooses a context for all commands of a shell.
	Variable = "LOCKSTEP_CONTEXT"

	// maxFileBytes is enough for thousands of contexts.
	maxFileBytes = 1 << 20
	// lockPatience is how long a change waits for others, which each write one small file.
	lockPatience = 10 * time.Second
	lockRound    = 10 * time.Millisecond
)

var validName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$`)

// Context says how to reach one cluster.
type Context struct {
	Servers   []string `json:"servers"`
	Nearby    []string `json:"nearby,omitempty"`
	CACert    string   `json:"cacert,omitempty"`
	Cert      string   `json:"cert,omitempty"`
	Key       string   `json:"key,omitempty"`
	TokenFile string   `json:"token_file,omitempty"`
}

// File has all contexts of a user.
type File struct {
	Current  string             `json:"current,omitempty"`
	Contexts map[string]Context `json:"contexts"`
}

// Path returns the name of the file.
func Path() (string, error) {
	folder, err := os.UserConfigDir()
	if err != nil {
		return "", fmt.Errorf("there is no folder for contexts: %w", err)
	}
	return filepath.Join(folder, "lockstep", "contexts.json"), nil
}

// Load reads the file. A user who has no home, or may not enter it, has no contexts: that is usual
// for services.
func Load() (*File, error) {
	f := &File{Contexts: map[string]Context{}}
	path, err := Path()
	if err == nil {
		_, err = os.Lstat(path)
	}
	if err != nil {
		return f, nil
	}
	if err := f.read(path); err != nil {
		return nil, fmt.Errorf("%s: %w: correct or remove the file", path, err)
	}
	return f, nil
}

func (f *File) read(path string) error {
	text, err := system.ReadText(path, maxFileBytes)
	if err != nil {
		return err
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(f); err != nil {
		return err
	}
	if d.More() {
		return errors.New("text follows the document")
	}
	if f.Contexts == nil {
		f.Contexts = map[string]Context{}
	}
	return f.check()
}

func (f *File) check() error {
	for _, name := range f.Names() {
		if !validName.MatchString(name) || name == None {
			return fmt.Errorf("%q can't name a context: use up to 63 letters, digits, dots, - and _, but not %s", name, None)
		}
		if err := f.Contexts[name].check(); err != nil {
			return fmt.Errorf("the context %s: %w", name, err)
		}
	}
	if _, ok := f.Contexts[f.Current]; !ok && f.Current != "" {
		return fmt.Errorf("the current context %q is not defined", f.Current)
	}
	return nil
}

func (c Context) check() error {
	if len(c.Servers) == 0 {
		return errors.New("it needs an address, such as --server 127.0.0.1:7400")
	}
	for _, server := range c.Servers {
		if _, err := client.BaseURL(server); err != nil {
			return err
		}
	}
	for _, server := range c.Nearby {
		if !c.Owns(server, c.Secure()) {
			return fmt.Errorf("--nearby: %q is not one of its servers", server)
		}
	}
	if (c.Cert == "") != (c.Key == "") {
		return errors.New("--cert and --key go together: give both, or neither")
	}
	for _, file := range []string{c.CACert, c.Cert, c.Key, c.TokenFile} {
		if file != "" && !filepath.IsAbs(file) { // or the working folder would choose the file
			return fmt.Errorf("%q is not an absolute path", file)
		}
	}
	return nil
}

// Secure reports whether the context has certificates, so that addresses without a scheme use HTTPS.
func (c Context) Secure() bool { return c.CACert != "" || c.Cert != "" }

// Owns reports whether server is one of the context's addresses. The scheme counts, so that a token
// for HTTPS is never sent in plain text. If secure is true, an address without a scheme means HTTPS.
func (c Context) Owns(server string, secure bool) bool {
	base := func(address string) string {
		if secure && !strings.Contains(address, "://") {
			address = "https://" + address
		}
		url, _ := client.BaseURL(address)
		return strings.ToLower(url)
	}
	wanted := base(server)
	return wanted != "" && slices.ContainsFunc(c.Servers, func(own string) bool { return base(own) == wanted })
}

// Names returns the names of all contexts, sorted.
func (f *File) Names() []string { return slices.Sorted(maps.Keys(f.Contexts)) }

// Find returns a context, or an error that lists the existing ones.
func (f *File) Find(name string) (Context, error) {
	c, ok := f.Contexts[name]
	switch {
	case ok:
		return c, nil
	case len(f.Contexts) == 0:
		return c, fmt.Errorf("there is no context %q, nor any other: create it with lockstep context set NAME --server ADDR", name)
	}
	return c, fmt.Errorf("there is no context %q: choose one of %s", name, strings.Join(f.Names(), ", "))
}

// Change lets edit change the contexts, and stores them if they are valid. Concurrent changes take turns.
func Change(edit func(*File) error) error {
	path, err := Path()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	lock, err := system.Lock(path+".lock", outfile.Private)
	for until := time.Now().Add(lockPatience); errors.Is(err, system.ErrLocked) && time.Now().Before(until); {
		time.Sleep(lockRound)
		lock, err = system.Lock(path+".lock", outfile.Private)
	}
	if err != nil {
		return err
	}
	defer system.Unlock(lock)
	f, err := Load()
	if err != nil {
		return err
	}
	if err := edit(f); err != nil {
		return err
	}
	if err := f.check(); err != nil {
		return err
	}
	text, err := json.MarshalIndent(f, "", "  ")
	if err != nil {
		return err
	}
	if len(text) >= maxFileBytes {
		return fmt.Errorf("%s would have more than %d bytes: delete some contexts", path, maxFileBytes)
	}
	return outfile.Write(path, append(text, '\n'), outfile.Private)
}
