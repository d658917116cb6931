package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/engine/recording"
	"lockstep/router/backups"
	"lockstep/router/client"
)

// restoreCut restores every group of a cut. It checks all names and files before it creates one.
func restoreCut(a *app, cmd *cobra.Command, f *restoreFlags, names []string, file, suffix string) error {
	c, err := readCut(file)
	if err != nil {
		return usagef("--cut: %w", err)
	}
	if err := checkNewGroups(cmd, &f.conn, c, suffix); err != nil {
		return err
	}
	all, err := f.from.find(cmd.Context(), names...)
	if err != nil {
		return err
	}
	defer closeAll(all)
	files := make([][]*backups.File, len(c.Groups))
	for i, p := range c.Groups {
		done := a.waiting("checking the backups of " + plain(p.Group))
		files[i], err = p.filesAmong(all)
		if done(); err != nil {
			return fmt.Errorf("group %s: %w; nothing was restored", p.Group, err)
		}
	}
	var made []string
	for i, p := range c.Groups {
		f.At = strconv.FormatUint(p.Revision, 10)
		if err := restoreFiles(a, cmd, f, files[i], p.Group+suffix); err != nil {
			if len(made) > 0 {
				err = fmt.Errorf("%w; the cut is incomplete: delete %s before you repeat the command", err, strings.Join(made, " and "))
			}
			return err
		}
		made = append(made, p.Group+suffix)
	}
	return nil
}

func readCut(file string) (c groupCut, err error) {
	in, err := os.Open(file)
	if err != nil {
		return c, err
	}
	defer in.Close()
	d := json.NewDecoder(in)
	d.DisallowUnknownFields()
	incomplete := func(p cutPoint) bool { return p.Group == "" || p.Revision == 0 || p.Shard == 0 }
	if d.Decode(&c) != nil || len(c.Groups) == 0 || slices.ContainsFunc(c.Groups, incomplete) {
		return c, fmt.Errorf("%s is not a file from lockstep backup cut", file)
	}
	return c, nil
}

func checkNewGroups(cmd *cobra.Command, conn *connection, c groupCut, suffix string) error {
	ctx, cl, release, err := conn.open(cmd)
	if err != nil {
		return err
	}
	defer release()
	for _, p := range c.Groups {
		switch _, err := cl.Group(ctx, p.Group+suffix); {
		case err == nil:
			return fmt.Errorf("there is a group %s, and restoring never changes one: choose other names with --suffix, or delete it first", p.Group+suffix)
		case !client.HasCode(err, "unknown_group"):
			return err
		}
	}
	return nil
}

// filesAmong selects the backups that lead to the point, and checks that they reach it.
func (p *cutPoint) filesAmong(all []*backups.File) ([]*backups.File, error) {
	own := slices.DeleteFunc(slices.Clone(all), func(f *backups.File) bool { return backups.OwnerOf(filepath.Base(f.Name())) != p.Owner })
	if len(own) == 0 {
		return nil, fmt.Errorf("its backups are missing: add '%s-*-c%s-s%d.*'", p.Group, p.Cluster, p.Shard)
	}
	files, err := filesToRestore(own, strconv.FormatUint(p.Revision, 10))
	if err != nil {
		return nil, err
	}
	var parts []io.Reader
	for _, file := range files {
		parts = append(parts, file)
		defer file.Rewind()
	}
	out, in := io.Pipe()
	joined := make(chan struct{})
	go func() {
		defer close(joined)
		in.CloseWithError(recording.Join(in, parts...))
	}()
	s, err := recording.Summarize(out)
	out.Close()
	<-joined
	if err == nil && (s.From.Revision > p.Revision || s.To.Revision < p.Revision) {
		err = fmt.Errorf("the files have revisions %d to %d, but the cut is at %d: add the other backups and logs", s.From.Revision, s.To.Revision, p.Revision)
	}
	return files, err
}
