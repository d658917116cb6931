package file

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"lockstep/engine/value"
)

// blob is a file, an upload or retired content in the model.
type blob struct {
	path, data string
	number     uint64
	ends       int64 // 0: never
}

// model runs random operations, and knows what the host must have after them.
type model struct {
	*mapHost
	t                       *testing.T
	rng                     *rand.Rand
	quota                   int64
	files, uploads, retired map[string]blob
}

func (m *model) retire(path string) {
	if f, ok := m.files[path]; ok {
		f.ends = m.NowMillis + retiredMillis
		m.retired[fmt.Sprint(f.number)] = f
		delete(m.files, path)
	}
}

func (m *model) upload(path, key string) {
	chance := func(n int) bool { return m.rng.IntN(n) == 0 }
	u, known := m.uploads[key+path]
	step := Step{Begin: chance(3), Finish: chance(3), Cancel: chance(15), Content: u.number, Quotas: Quotas{Group: m.quota}}
	if step.Begin {
		u, step.Cancel = blob{path: path, number: m.Revision + 1}, false
	}
	step.Offset = max(0, int64(len(u.data)+1-m.rng.IntN(8)))
	data := fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, m.Revision)))[:m.rng.IntN(40)]
	if step.Finish {
		step.RetainMillis, step.Only.Absent, step.SHA256[0] = m.rng.Int64N(2)*UploadMillis, chance(5), byte(m.rng.IntN(10)/9)
	}
	old, exists := m.files[path]
	var want string
	switch {
	case !step.Begin && (!known || u.ends <= m.NowMillis), !step.Cancel && step.Offset > int64(len(u.data)):
		want = CodeUpload
	case step.Cancel:
	case step.Only.Absent && exists:
		want = CodeChanged
	case step.SHA256 != Hash{}:
		want = CodeChecksum
	}
	u.data += data[min(len(data), max(0, len(u.data)-int(step.Offset))):]
	used := m.reader().Summary()
	total := used.Bytes + used.UploadBytes + int64(len(u.data)-len(old.data)-len(m.uploads[key+path].data))
	got, over := m.write(m.t, path, key, step, data), m.quota > 0 && total > m.quota
	grows := !step.Cancel && len(u.data) > max(len(old.data), len(m.uploads[key+path].data)) && !step.Begin
	switch {
	case got == CodeQuota && over:
	case got != want, got == "" && over && grows:
		m.t.Fatalf("revision %d: %+v gave %q, want %q; %d bytes in all", m.Revision, step, got, want, total)
	case got != "":
	case step.Cancel:
		delete(m.uploads, key+path)
	case step.Finish:
		delete(m.uploads, key+path)
		m.retire(path)
		u.ends = min(step.RetainMillis, 1) * (m.NowMillis + step.RetainMillis)
		m.files[path] = u
	default:
		u.ends = m.NowMillis + UploadMillis
		m.uploads[key+path] = u
	}
}

func (m *model) housekeep() {
	m.run(m.t, opHousekeep, "")
	ended := func(_ string, b blob) bool { return b.ends != 0 && b.ends <= m.NowMillis }
	maps.DeleteFunc(m.uploads, ended)
	maps.DeleteFunc(m.retired, ended)
	for path, f := range m.files {
		if ended(path, f) {
			m.retire(path)
		}
	}
	if s := m.reader().Summary(); s.DueMillis() != 0 && s.DueMillis() <= m.NowMillis {
		m.t.Fatalf("work is still due: %+v", s)
	}
}

func (m *model) check() {
	r, s := m.reader(), m.reader().Summary()
	usage := map[string]Usage{}
	count := func(b blob, change Usage) {
		for _, name := range []string{"all", Folder(b.path)} {
			u := usage[name]
			u.add(change)
			usage[name] = u
		}
	}
	for path, b := range m.files {
		if f := r.File(path); f == nil || f.Number != b.number || f.SHA256 != sha256.Sum256([]byte(b.data)) || f.ExpiresMillis != b.ends {
			m.t.Fatalf("revision %d: the file is %+v, want %+v", m.Revision, f, b)
		}
		count(b, Usage{Files: 1, Bytes: int64(len(b.data))})
	}
	for _, b := range m.uploads {
		count(b, Usage{Uploads: 1, UploadBytes: int64(len(b.data))})
	}
	// Only a quota may take retired content early.
	maps.DeleteFunc(m.retired, func(_ string, b blob) bool { return b.data == "" || m.quota > 0 && r.Piece(b.number, 0) == nil })
	var wanted, stored int64
	for _, blobs := range []map[string]blob{m.files, m.uploads, m.retired} {
		for _, b := range blobs {
			if got := m.content(m.t, b.number); got != b.data || b.ends != 0 && (s.DueMillis() == 0 || s.DueMillis() > b.ends) {
				m.t.Fatalf("revision %d: got %q, due at %d, want %+v", m.Revision, got, s.DueMillis(), b)
			}
			wanted += int64(len(b.data))
		}
	}
	for k, record := range m.records {
		if k[0] == PieceSpace {
			stored += int64(len(record) - pieceHead)
		}
	}
	if listed, _ := r.List("", "", 100); len(listed) != len(m.files) || s.Usage != usage["all"] || r.Folder("d") != usage["d"] ||
		stored != wanted || stored != s.Bytes+s.UploadBytes+s.RetiredBytes {
		m.t.Fatalf("revision %d: %+v with %d bytes in pieces, want %+v with %d", m.Revision, s, stored, usage, wanted)
	}
}

func TestFilesFollowTheModel(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			m := &model{newHost(), t, rand.New(rand.NewPCG(seed, 31)), int64(seed%3) * 120, map[string]blob{}, map[string]blob{}, map[string]blob{}}
			for range 1000 {
				m.NowMillis += m.rng.Int64N(3) * UploadMillis / 40 // times often meet ends exactly
				switch path := []string{"a", "d/a", "d/b"}[m.rng.IntN(3)]; m.rng.IntN(15) {
				case 0:
					_, exists := m.files[path]
					if code := m.run(t, opRemove, path, value.OfBytes(string(encode(&Condition{}, "")))); (code == "") != exists {
						t.Fatalf("removing %s gave %q", path, code)
					}
					m.retire(path)
				case 1:
					m.housekeep()
				default:
					m.upload(path, fmt.Sprint(m.rng.IntN(2)))
				}
				m.check()
			}
		})
	}
}
