package backups

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
)

func store(t *testing.T, cfg Config) *Store {
	t.Helper()
	if cfg.Node = "n1"; cfg.Place == "" {
		cfg.Place = filepath.Join(t.TempDir(), "backups")
	}
	s, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// write backs up a text. The check passes if the text starts with "whole".
func (s *Store) write(t *testing.T, group string, at time.Time, text string, owner ...Owner) error {
	t.Helper()
	var of Owner
	for _, of = range owner {
	}
	_, err := s.Write(t.Context(), Writing{
		Group: group, Name: FileName(of, group, at, 7, 12),
		Write: func(w io.Writer) error { _, err := io.WriteString(w, text); return err },
		Check: func(r io.Reader) error {
			got, err := io.ReadAll(r)
			if err == nil && !strings.HasPrefix(string(got), "whole") {
				err = errors.New("it is cut off")
			}
			return err
		},
		Note:     func(int64) any { return text[:5] },
		Progress: func(int64, int64) {},
	})
	return err
}

// mine recognizes one cluster's backups, with one series per shard.
func mine(o Owner) func(Backup) (string, bool) {
	return func(b Backup) (string, bool) { return fmt.Sprint(b.Shard), b.Cluster == o.Cluster }
}

func names(t *testing.T, dir string) string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, e := range entries {
		out = append(out, e.Name())
	}
	return strings.Join(out, " ")
}

// A backup gets its name only when it is complete. The next run removes a crash's leftovers, but
// not those of other groups or nodes.
func TestABackupIsWholeOrNotThere(t *testing.T) {
	s := store(t, Config{Keep: 2})
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	if err := s.write(t, "bank", at, "whole"); err != nil {
		t.Fatal(err)
	}
	for _, left := range []string{"bank-20260102T000000Z-e7-r12.lockstep.partial-n1", "bank-two-20260102T000000Z-e7-r12.lockstep.partial-n1", "bank-20260102T000000Z-e7-r12.lockstep.partial-n2", "notes.txt"} {
		if err := os.WriteFile(filepath.Join(s.cfg.Place, left), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.write(t, "bank", at.Add(time.Second), "cut off"); err == nil || err.Error() != "the written backup is incomplete: it is cut off" {
		t.Errorf("incomplete backup: %v", err)
	}
	want := "bank-20260102T000000Z-e7-r12.lockstep.partial-n2 bank-20260102T030405Z-e7-r12.lockstep bank-two-20260102T000000Z-e7-r12.lockstep.partial-n1 notes.txt"
	if got := names(t, s.cfg.Place); got != want {
		t.Errorf("there is\n%s\nnot\n%s", got, want)
	}
}

// Keep and MaxAge apply to folders and buckets. The newest backup always stays.
func TestOldBackupsArePruned(t *testing.T) {
	for _, place := range []string{"", bucketOf(t).place} {
		s := store(t, Config{Place: place, Spool: t.TempDir(), Keep: 2})
		at := time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)
		for i := range 4 {
			if err := s.write(t, "bank", at.Add(time.Duration(i)*time.Hour), "whole"); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.write(t, "bank-two", at, "whole"); err != nil {
			t.Fatal(err)
		}
		if removed, err := s.Prune(t.Context(), "bank", mine(Owner{}), at.Add(4*time.Hour)); err != nil || len(removed) != 2 {
			t.Fatalf("%v %v", removed, err)
		}
		if list, err := s.List(t.Context(), "bank"); err != nil || len(list) != 2 || !list[0].Time.Equal(at.Add(3*time.Hour)) || list[1].Bytes != 5 {
			t.Errorf("got %v %v", list, err)
		}
		s.cfg.Keep, s.cfg.MaxAge = 0, time.Hour
		if removed, err := s.Prune(t.Context(), "bank", mine(Owner{}), at.Add(100*time.Hour)); err != nil || len(removed) != 1 {
			t.Errorf("%v %v", removed, err)
		}
		if list, err := s.List(t.Context(), "bank-two"); err != nil || len(list) != 1 {
			t.Errorf("the other group has %v %v", list, err)
		}
	}
}

// Pruning spares other clusters, and former groups with the same name.
func TestOnlyOwnBackupsArePruned(t *testing.T) {
	s := store(t, Config{Keep: 1})
	own, before, other := Owner{"0123456789abcdef", 7}, Owner{"0123456789abcdef", 2}, Owner{"fedcba9876543210", 7}
	at := time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)
	for i, of := range []Owner{{}, before, other, own, own, other, {}} {
		if err := s.write(t, "bank", at.Add(time.Duration(i)*time.Hour), "whole", of); err != nil {
			t.Fatal(err)
		}
	}
	removed, err := s.Prune(t.Context(), "bank", mine(own), at.Add(100*time.Hour))
	if want := FileName(own, "bank", at.Add(3*time.Hour), 7, 12); err != nil || len(removed) != 1 || removed[0] != want {
		t.Errorf("removed %v %v, want %s", removed, err, want)
	}
	if list, err := s.List(t.Context(), "bank"); err != nil || len(list) != 6 || list[5].Owner != (Owner{}) || list[2].Owner != own || list[4].Owner != before || list[2].Log {
		t.Errorf("got %+v %v", list, err)
	}
	if of := OwnerOf(LogName(own, "bank", at, 7, 12)); of != own {
		t.Errorf("the log's owner is %+v", of)
	}
	// Older versions could give two clusters' backups the same name. The first one stays.
	if err := s.write(t, "bank", at, "whole"); err == nil || !strings.Contains(err.Error(), "already") {
		t.Errorf("a backup overwrote another: %v", err)
	}
}

// Within one second, the run's id decides which backup is newer.
func TestTheNewerOfOneSecondStays(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	older, newer := FileName(Owner{}, "bank", at, 3, 9), FileName(Owner{}, "bank", at, 3, 12)
	if list := named("bank", []Backup{{Name: older}, {Name: newer}}); len(list) != 2 || list[0].Name != newer {
		t.Errorf("the newest first: %v", list)
	}
}

// Two nodes with one folder, neither of which holds the task, are asked within a second.
func TestBackupsOfTwoRunsHaveTwoNames(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	if one, two := FileName(Owner{}, "bank", at, 0, 12), FileName(Owner{}, "bank", at, 0, 13); one == two {
		t.Errorf("both are %s", one)
	}
}

// Reading a backup takes the key. Access to the folder or the node is not enough.
func TestAnEncryptedBackupWantsItsKey(t *testing.T) {
	key := func() (file, public string) {
		secret, public, err := NewKey()
		if err != nil {
			t.Fatal(err)
		}
		file = filepath.Join(t.TempDir(), "backup.key")
		if err := os.WriteFile(file, []byte("# made today\n"+secret+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		return file, public
	}
	own, public := key()
	other, _ := key()
	s := store(t, Config{Recipients: []string{public}})
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	if err := s.write(t, "bank", at, "whole: alice has 100"); err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(s.cfg.Place, FileName(Owner{}, "bank", at, 7, 12))
	if raw, err := os.ReadFile(name); err != nil || strings.Contains(string(raw), "alice") {
		t.Errorf("got %q %v", raw, err)
	}
	files, err := Files(t.Context(), Server{}, own, name)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if got, err := io.ReadAll(files[0]); err != nil || string(got) != "whole: alice has 100" {
			t.Errorf("it holds %q %v", got, err)
		}
		files[0].Rewind()
	}
	for identity, want := range map[string]string{"": "give the file with its key", other: "for another key"} {
		files, err := Files(t.Context(), Server{}, identity, name)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadAll(files[0]); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with %q: %v", identity, err)
		}
	}
}

// Errors never contain a secret, even a misplaced one.
func TestErrorsContainNoSecrets(t *testing.T) {
	secret, _, err := NewKey()
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "backup.key")
	if err := os.WriteFile(file, []byte(secret[:40]), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, cfg := range []Config{
		{Place: "s3://me:" + secret + "@bucket/x"}, {Place: "s3://bucket/%zz" + secret}, {Place: "s3://bucket?secret=" + secret},
		{Place: "s3://bucket?endpoint=http://me:" + secret + "@127.0.0.1"}, {Place: "x", Recipients: []string{secret}}, {Place: "x", Identity: file},
	} {
		if _, err := New(cfg); err == nil || strings.Contains(err.Error(), secret[16:40]) {
			t.Errorf("%+v: %v", cfg, err)
		}
	}
}

// Keys of two kinds can't be used together. A node says so when it starts, not at its first backup.
func TestKeysThatCannotBeCombined(t *testing.T) {
	_, public, err := NewKey()
	if err != nil {
		t.Fatal(err)
	}
	later, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := New(Config{Place: "x", Recipients: []string{later.Recipient().String()}}); err != nil {
		t.Error(err)
	}
	if _, err := New(Config{Place: "x", Recipients: []string{public, later.Recipient().String()}}); err == nil || !strings.Contains(err.Error(), "can't be combined") {
		t.Error(err)
	}
}

// A site that is cut off goes on making backups. They must not displace those of the site that took over.
func TestBackupsOfALostSiteExpireFirst(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)
	hour := func(n int) time.Time { return at.Add(time.Duration(n) * time.Hour) }
	names := []string{
		FileName(Owner{}, "bank", hour(1), 0, 1001), LogName(Owner{}, "bank", hour(2), 1007, 1002), // a requested run may have no epoch
		FileName(Owner{}, "bank", hour(3), 7, 1), FileName(Owner{}, "bank", hour(4), 7, 2),
	}
	s := store(t, Config{Place: t.TempDir(), Keep: 2, EraGap: 1000})
	for _, name := range names {
		if err := os.WriteFile(filepath.Join(s.cfg.Place, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if removed, err := s.Prune(t.Context(), "bank", mine(Owner{}), hour(5)); err != nil || len(removed) != 1 || removed[0] != names[2] {
		t.Errorf("removed %v, %v", removed, err)
	}
}
