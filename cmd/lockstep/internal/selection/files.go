package selection

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"

	"lockstep/router/client"
)

// pageSize is the largest page of calls or files that a node answers with.
const pageSize = 1000

// Prefix is the beginning of the paths in a folder. It ends in a slash.
type Prefix string

// ParsePrefix takes a folder with or without its last slash. The caller adds its flag's name to an error.
func ParsePrefix(text string) (Prefix, error) {
	folder := strings.TrimSuffix(text, "/")
	if folder == "" {
		return "", errors.New("an empty prefix would select all files; name a folder, such as clinic/7/")
	}
	for name := range strings.SplitSeq(folder, "/") {
		if name == "" || name == "." || name == ".." {
			return "", fmt.Errorf(`%q is no folder: write names with single slashes between them, such as clinic/7/; "." and ".." are no names`, text)
		}
	}
	return Prefix(folder + "/"), nil
}

// Files iterates over the files in the folder and below it, in the order of their paths. It has
// only those that the caller may read. An error ends the iteration.
func (p Prefix) Files(ctx context.Context, files *client.Files, o client.ReadOptions) iter.Seq2[*client.FileInfo, error] {
	return files.List(ctx, client.ListFilesOptions{ReadOptions: o, Prefix: string(p), PageSize: pageSize})
}
