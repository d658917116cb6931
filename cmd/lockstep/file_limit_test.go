package main

import (
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// requestWithToken sends a request with a token, and returns the status and the body.
func requestWithToken(t *testing.T, token, method, address string, body []byte, headers ...string) (int, string) {
	t.Helper()
	return request(t, method, address, string(body), append(headers, "Authorization", "Bearer "+token)...)
}

func TestFilesUnderALimitAndTheirMetrics(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, info := startDev(t, "--port", strconv.Itoa(freePort(t, 1)), "--nodes", "1", "--data", filepath.Join(dir, "data"))
	server := info.Nodes[0].HTTP
	tokenOf := func(args ...string) string {
		file := filepath.Join(t.TempDir(), "token")
		must(t, append(args, "--server", server, "--out", file)...)
		text := readFile(t, file)
		return strings.Fields(string(text))[0]
	}
	admin := tokenOf("auth", "enable")
	small := tokenOf("token", "create", "small", "--role", "admin", "--max-bytes", "1000", "--token", admin)
	large := tokenOf("token", "create", "large", "--role", "admin", "--max-bytes", "300000", "--token", admin)
	as := func(token string, args ...string) string {
		return must(t, append(args, "--server", server, "--token", token)...)
	}
	as(admin, "group", "settings", "bank", "file_quota=10MiB", `file_folders={"secret": {"quota": "1MiB"}}`)

	content, local := make([]byte, 1<<20), filepath.Join(dir, "local")
	rand.NewChaCha8([32]byte{}).Read(content)
	for _, c := range []struct {
		token, path string
		size        int
	}{{small, "secret/a", 4096}, {large, "b", len(content)}} {
		saveFile(t, local, string(content[:c.size]))
		if as(c.token, "file", "put", "bank", c.path, local); as(c.token, "file", "get", "bank", c.path) != string(content[:c.size]) {
			t.Errorf("%s has other content", c.path)
		}
	}

	// The limit still holds for each request, and both answers name it.
	files := server + "/v1/groups/bank/files/"
	if status, text := requestWithToken(t, small, "PUT", files+"c", content[:1001]); status != 413 || !strings.Contains(text, `"max_bytes":1000`) {
		t.Errorf("a body over the limit: %d %s", status, text)
	}
	status, text := requestWithToken(t, small, "PUT", files+"c", content[:1000], "Idempotency-Key", "open", "Content-Range", "bytes 0-999/*")
	if status != 202 || !strings.Contains(text, `"max_bytes":1000`) {
		t.Errorf("a part: %d %s", status, text)
	}
	requestWithToken(t, small, "HEAD", files+"b", nil)
	requestWithToken(t, small, "GET", server+"/v1/groups/none/files/b", nil)

	want := `lockstep_files_fullest_folder_ratio{group="bank"} 0.00390625
lockstep_files_quota_bytes{group="bank"} 1.048576e+07
lockstep_files_stored{group="bank"} 2
lockstep_files_stored_bytes{group="bank"} 1.052672e+06
lockstep_files_transferred_bytes_total{direction="download",group="bank"} 1.052672e+06
lockstep_files_transferred_bytes_total{direction="upload",group="bank"} 1.053672e+06
lockstep_files_transfers_total{direction="download",group="bank"} 2
lockstep_files_transfers_total{direction="upload",group="bank"} 2
lockstep_files_unfinished_bytes{group="bank"} 1000
lockstep_files_unfinished_uploads{group="bank"} 1
`
	fileMetrics := func() (lines string) {
		_, all := requestWithToken(t, admin, "GET", server+"/metrics", nil)
		for line := range strings.Lines(all) {
			if strings.HasPrefix(line, "lockstep_files_") {
				lines += line
			}
		}
		return lines
	}
	awaitExactly(t, "the metrics of files", want, fileMetrics)
	as(admin, "group", "delete", "bank", "--yes")
	awaitExactly(t, "no metrics of a deleted group", "", fileMetrics)
}
