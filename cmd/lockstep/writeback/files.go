package writeback

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockstep/cmd/lockstep/internal/selection"
	"lockstep/router/client"
)

// expirySlack is how far apart two files may expire and still be equal. A retention counts from the end of
// the upload, so a copy expires later by the time that it took, and by the difference between the clocks.
const expirySlack = time.Hour

// checkFiles finds a wrong prefix and missing rights before anything is written.
func (r *restorer) checkFiles(ctx context.Context) (err error) {
	if r.Files == "" {
		return nil
	}
	if r.prefix, err = selection.ParsePrefix(r.Files); err != nil {
		return err
	}
	for _, group := range []string{r.Source, r.Target} {
		if _, err := r.cl.Files(group).Page(ctx, client.ListFilesOptions{Prefix: string(r.prefix), PageSize: 1}); err != nil {
			return fmt.Errorf("group %s: %w", group, err)
		}
	}
	r.summary.Files = r.newReport("files", Skipped)
	return nil
}

// eachFile visits the selected files of a group, each with the other group's file at its path, or nil.
func (r *restorer) eachFile(ctx context.Context, group, other string, visit func(f, twin *client.FileInfo) error) error {
	done := 0
	for f, err := range r.prefix.Files(ctx, r.cl.Files(group), client.ReadOptions{}) {
		if err != nil {
			return err
		}
		twin, err := r.cl.Files(other).Stat(ctx, f.Path)
		if err == nil || client.HasCode(err, "unknown_file") {
			err = visit(f, twin)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", f.Path, err)
		}
		done++
		r.Progress("files of "+group, done)
	}
	return nil
}

func (r *restorer) copyFiles(ctx context.Context) error {
	if r.prefix == "" {
		return nil
	}
	return r.eachFile(ctx, r.Source, r.Target, func(wanted, present *client.FileInfo) (err error) {
		result, detail := r.compareFiles(wanted, present)
		if !r.DryRun && (result == Inserted || result == Overwritten) {
			err = r.copyFile(ctx, wanted, present)
		}
		return r.noteFile(wanted.Path, result, detail, err)
	})
}

func (r *restorer) compareFiles(wanted, present *client.FileInfo) (Result, string) {
	difference := ""
	if present != nil {
		if difference = fileDifference(wanted, present); difference == "" {
			return Equal, ""
		}
	}
	expires := !wanted.Expires.IsZero()
	switch {
	case expires && time.Until(wanted.Expires) <= 0: // a paused group keeps such files
		return Skipped, "its retention has ended"
	case present == nil:
		return Inserted, ""
	case present.Revision > r.OverwriteUntil:
		return Kept, fmt.Sprintf("differs in %s; last written at revision %d", difference, present.Revision)
	case difference == "retention" && !expires: // no upload can switch off the retention of its folder
		return Kept, "it expires only in " + r.Target + "; unless its folder has a retention there, remove it and repeat the command"
	}
	return Overwritten, "differs in " + difference
}

func fileDifference(a, b *client.FileInfo) string {
	switch {
	case a.SHA256 != b.SHA256:
		return "content"
	case a.Type != b.Type:
		return "type"
	case a.Expires.Sub(b.Expires).Abs() > expirySlack:
		return "retention"
	}
	return ""
}

// copyFile replaces only the content that was compared. The reader and the target both verify the hash.
func (r *restorer) copyFile(ctx context.Context, wanted, present *client.FileInfo) error {
	content, err := r.cl.Files(r.Source).Get(ctx, wanted.Path, client.GetFileOptions{IfMatch: wanted.SHA256})
	if err != nil {
		return fmt.Errorf("%w: %v", errSourceFile, err) // its code must not pass for the target's
	}
	defer content.Close()
	o := client.PutFileOptions{Type: wanted.Type, Size: wanted.Size, SHA256: wanted.SHA256, IfAbsent: present == nil}
	if present != nil {
		o.IfMatch = present.SHA256
	}
	if !wanted.Expires.IsZero() {
		o.Retain = max(time.Until(wanted.Expires), 0).Truncate(time.Second) + time.Second
	}
	_, err = r.cl.Files(r.Target).Put(ctx, wanted.Path, content, o)
	return err
}

var errSourceFile = errors.New("reading it from the source")

func (r *restorer) removeExtraFiles(ctx context.Context) error {
	if r.prefix == "" || !r.DeleteExtra {
		return nil
	}
	return r.eachFile(ctx, r.Target, r.Source, func(present, inSource *client.FileInfo) (err error) {
		if inSource != nil {
			return nil
		}
		if r.protects(present.Revision) {
			return r.noteFile(present.Path, Kept, r.onlyInTarget(present.Revision), nil)
		}
		if !r.DryRun {
			_, err = r.cl.Files(r.Target).Remove(ctx, present.Path, client.RemoveFileOptions{IfMatch: present.SHA256})
		}
		if client.HasCode(err, "unknown_file") { // somebody else was faster
			err = nil
		}
		return r.noteFile(present.Path, Deleted, "", err)
	})
}

// noteFile records the result of a change. It returns the errors that other files would get too.
func (r *restorer) noteFile(path string, result Result, detail string, err error) error {
	switch {
	case err == nil:
	case client.HasCode(err, "changed"):
		result, detail = Kept, changedMeanwhile
	case client.HasCode(err, "quota_exceeded"), client.HasCode(err, "too_large"), client.HasCode(err, "forbidden"):
		result, detail = Refused, err.Error()
	default:
		return err
	}
	r.note(r.summary.Files, path, result, detail)
	return nil
}
