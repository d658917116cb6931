package main

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/cmd/lockstep/cli"
)

// tokenHandler simulates a cluster in which one group has no primary.
func tokenHandler(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Method == http.MethodPut: // authentication is turned on
		fmt.Fprint(w, `{"enabled": true, "admins": ["admin"], "pending": ["orders"]}`)
	case strings.Contains(r.URL.Path, "auth"):
		if body, err := io.ReadAll(r.Body); err == nil && bytes.Contains(body, []byte(`"certificate":true`)) {
			fmt.Fprint(w, `{"name": "till", "certificate": true}`)
			return
		}
		fmt.Fprint(w, `{"token": "lockstep_secret", "name": "till", "pending": ["orders"]}`)
	default:
		fmt.Fprint(w, `{"token": "join_secret"}`)
	}
}

// Standard output has only the token, so it can be redirected. A file from --out is private.
func TestOnlyTheSecretIsPrinted(t *testing.T) {
	s := startServer(t, tokenHandler)
	for line, want := range map[string]string{
		"token create till --role writer":               "lockstep_secret\n",
		"token create till --role writer --certificate": "", // the confirmation goes to standard error
		"auth enable":       "lockstep_secret\n",
		"node token create": "join_secret\n",
	} {
		args := append(strings.Fields(line), "--server", s.URL)
		var out, errs bytes.Buffer
		if code := execute(args, strings.NewReader(""), &out, &errs); code != cli.ExitDone || out.String() != want {
			t.Errorf("%s: exit code %d, %q, %s", line, code, &out, &errs)
		}
		if strings.HasPrefix(want, "lockstep_") && !strings.Contains(errs.String(), "orders") {
			t.Errorf("%s does not report the pending group: %s", line, &errs)
		}
		if want == "" {
			continue
		}
		file := filepath.Join(t.TempDir(), "token")
		out.Reset()
		code := execute(append(args, "--out", file), strings.NewReader(""), &out, &errs)
		text, err := os.ReadFile(file)
		if code != cli.ExitDone || err != nil || string(text) != want || out.Len() > 0 {
			t.Errorf("%s --out: exit code %d, %q %v, %q, %s", line, code, text, err, &out, &errs)
		}
		ownersOnly(t, file)
	}
}

func ownersOnly(t *testing.T, file string) {
	t.Helper()
	if info, err := os.Stat(file); err != nil || info.Mode() != 0o600 {
		t.Errorf("%s is %v, %v: only its owner should read it", file, info.Mode(), err)
	}
}

func TestBackupKeyNeverOverwrites(t *testing.T) {
	file := filepath.Join(t.TempDir(), "backup.key")
	var out, errs bytes.Buffer
	if code := execute([]string{"backup", "key", "--out", file}, nil, &out, &errs); code != cli.ExitDone || out.Len() > 0 {
		t.Errorf("exit code %d: %s%s", code, &out, &errs)
	}
	ownersOnly(t, file)
	first, err := os.ReadFile(file)
	if err != nil || !strings.Contains(string(first), "\nAGE-SECRET-KEY-1") {
		t.Errorf("the file holds %d bytes, %v", len(first), err)
	}
	code := execute([]string{"backup", "key", "--out", file}, nil, &out, &errs)
	if second, err := os.ReadFile(file); code != cli.ExitUsage || err != nil || !bytes.Equal(first, second) {
		t.Errorf("second run: exit code %d, %v: %s", code, err, &errs)
	}
}

// The shell creates a redirected file with the usual permissions.
func TestARedirectedSecretIsPrivate(t *testing.T) {
	for _, mode := range []fs.FileMode{0o644, 0o600} {
		f, err := os.OpenFile(filepath.Join(t.TempDir(), "key"), os.O_CREATE|os.O_WRONLY, mode)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		var errs bytes.Buffer
		code := execute([]string{"backup", "key"}, nil, f, &errs)
		info, err := f.Stat()
		if err != nil {
			t.Fatal(err)
		}
		if code != cli.ExitDone || info.Mode().Perm() != 0o600 {
			t.Errorf("%v became %v: exit code %d: %q", mode, info.Mode(), code, &errs)
		}
	}
}
