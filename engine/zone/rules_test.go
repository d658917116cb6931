package zone_test

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"math/rand/v2"
	"testing"
	"time"

	"lockstep/engine/zone"
)

func release(t testing.TB, name string) map[string][]byte {
	archive, err := zip.OpenReader("../../router/zones/" + name + ".zip")
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	all := map[string][]byte{}
	for _, f := range archive.File {
		if all[f.Name], err = fs.ReadFile(archive, f.Name); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

func withFooter(data []byte, footer string) []byte {
	return []byte(string(data[:bytes.LastIndexByte(data[:len(data)-1], '\n')+1]) + footer + "\n")
}

func newYear(year int) int64 { return time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC).Unix() }

func TestAllZonesAgreeWithPackageTime(t *testing.T) {
	for _, name := range []string{"current", "2025c"} {
		all := release(t, name)
		if len(all) < 500 {
			t.Fatalf("%s has only %d zones", name, len(all))
		}
		all["days of the year"] = withFooter(all["Europe/Berlin"], "CET-1CEST-2:30:15,J60/-3,300/26:30")
		for name, data := range all {
			rules, err := zone.Parse("", data)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			location, _ := time.LoadLocationFromTZData(name, data)
			compare := func(at int64) {
				if _, want := time.Unix(at, 0).In(location).Zone(); int(rules.Offset(at)) != want {
					t.Fatalf("%s at %s: %d, want %d", name, time.Unix(at, 0).UTC(), rules.Offset(at), want)
				}
			}
			for _, years := range [][2]int{{1, 2105}, {2365, 2402}, {9995, 10001}} {
				for at := newYear(years[0]); at < newYear(years[1]); {
					compare(at - 1)
					compare(at)
					_, end := time.Unix(at, 0).In(location).ZoneBounds()
					if end.IsZero() {
						break
					}
					at = max(end.Unix(), at+24*60*60) // Go ends a leap year one day early
				}
			}
			random := rand.New(rand.NewPCG(1, uint64(len(data))))
			for range 100 {
				compare(newYear(1) + random.Int64N(newYear(10000)-newYear(1)))
			}
		}
	}
}

// The example is from RFC 8536, 3.3.1.
func TestSummerTimeAllYear(t *testing.T) {
	rules, err := zone.Parse("", withFooter(release(t, "current")["America/New_York"], "EST5EDT,0/0,J365/25"))
	if err != nil {
		t.Fatal(err)
	}
	for at := newYear(2040); at < newYear(2042); at += 1800 {
		if got := rules.Offset(at); got != -4*3600 {
			t.Fatalf("at %s: %d", time.Unix(at, 0).UTC(), got)
		}
	}
}

func FuzzParse(f *testing.F) {
	berlin := release(f, "current")["Europe/Berlin"]
	f.Add(berlin, int64(1<<63-1))
	f.Add(berlin[:900], int64(0))
	f.Add(withFooter(berlin, "AAA999BBB,0,1"), int64(1<<40))
	f.Fuzz(func(t *testing.T, data []byte, at int64) {
		if rules, err := zone.Parse("", data); err == nil && max(rules.Offset(at), -rules.Offset(at)) > 26*3600 {
			t.Fatalf("the offset is %d", rules.Offset(at))
		}
	})
}
