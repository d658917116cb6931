package selection

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/dustin/go-humanize/english"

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

// LeftOut names what Files lacks, although it may belong to the folder's tenant.
func (p Prefix) LeftOut(ctx context.Context, files *client.Files) (texts []string, err error) {
	if strings.ContainsAny(string(p), "*?") {
		texts = append(texts, "whatever you have meant by * or ?, because a prefix has no patterns")
	}
	namesake := strings.TrimSuffix(string(p), "/")
	_, err = files.Stat(ctx, namesake)
	switch {
	case err == nil:
		texts = append(texts, fmt.Sprintf("the file %s, which has the folder's name but isn't in it", namesake))
	case client.HasCode(err, "unknown_file"), client.HasCode(err, "forbidden"): // a role may end at the folder
	default:
		return nil, err
	}
	count, first := 0, ""
	for u, err := range files.Uploads(ctx, client.ListUploadsOptions{Prefix: string(p), PageSize: pageSize}) {
		if client.HasCode(err, "forbidden") {
			return append(texts, "any unfinished uploads, which this caller may not list"), nil
		}
		if err != nil {
			return nil, err
		}
		count, first = count+1, cmp.Or(first, u.Path)
	}
	if count > 0 {
		texts = append(texts, fmt.Sprintf("%s, such as that of %s; lockstep file uploads lists them, and lockstep file cancel ends them",
			english.Plural(count, "unfinished upload", ""), first))
	}
	return texts, nil
}
