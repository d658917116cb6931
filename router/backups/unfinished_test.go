package backups

import (
	"net/http"
	"testing"
	"time"
)

func TestUnfinishedUploadsAreListed(t *testing.T) {
	b := bucketOf(t)
	s := store(t, Config{Place: b.place, Spool: t.TempDir()})
	name := FileName(Owner{}, "bank", time.Now(), 1, 1)
	ours := []string{name, "cluster-0123456789abcdef/" + name}
	for _, below := range append([]string{"holiday.mp4", "other-place/" + name}, ours...) {
		u := upload{bucket: s.bucket, key: s.bucket.prefix + below}
		if err := u.begin(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	found, err := s.Partial(t.Context())
	if err != nil || len(found) != len(ours) {
		t.Fatalf("it finds %+v: %v", found, err)
	}
	for i, f := range found {
		if f.Group != "bank" || f.Path != "s3://backups/of/lockstep/"+ours[i] {
			t.Errorf("%s is listed as %+v", ours[i], f)
		}
	}

	b.mu.Lock()
	b.fail = func(r *http.Request) bool { return r.URL.Query().Has("uploads") }
	b.mu.Unlock()
	if _, err := s.Partial(t.Context()); !IsRefused(err) {
		t.Errorf("without the right, the error is %v", err)
	}
}
