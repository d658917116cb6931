package replica

import (
	"github.com/prometheus/client_golang/prometheus"

	"lockstep/engine"
	"lockstep/engine/file"
	"lockstep/router/node/process"
)

// fileMetrics reads the usage of all replicas at each scrape. It is part of the group's state, so
// every replica reports the same. No label has a path, because a caller that reads metrics may not know them.
type fileMetrics struct {
	set *Set
	all []fileMetric
}

type fileMetric struct {
	desc *prometheus.Desc
	of   func(*fileSample) float64
}

type fileSample struct {
	file.Summary
	quota   int64
	fullest float64
}

func newFileMetrics(rs *Set) *fileMetrics {
	m := &fileMetrics{set: rs}
	gauge := func(name, help string, of func(*fileSample) float64) {
		m.all = append(m.all, fileMetric{prometheus.NewDesc("lockstep_files_"+name, help, []string{"group"}, nil), of})
	}
	gauge("stored", "Files that the group stores.", func(s *fileSample) float64 { return float64(s.Files) })
	gauge("stored_bytes", "Size of the stored files.", func(s *fileSample) float64 { return float64(s.Bytes) })
	gauge("quota_bytes", "Size of files and unfinished uploads at which uploads fail.", func(s *fileSample) float64 { return float64(s.quota) })
	gauge("unfinished_uploads", "Uploads that have begun, and have not finished or been deleted.", func(s *fileSample) float64 { return float64(s.Uploads) })
	gauge("unfinished_bytes", "Size of the unfinished uploads.", func(s *fileSample) float64 { return float64(s.UploadBytes) })
	gauge("fullest_folder_ratio", "The largest share of its quota that a folder uses; 0 if none has a quota.", func(s *fileSample) float64 { return s.fullest })
	return m
}

// Describe implements prometheus.Collector.
func (m *fileMetrics) Describe(ch chan<- *prometheus.Desc) {
	for _, x := range m.all {
		ch <- x.desc
	}
}

// Collect implements prometheus.Collector.
func (m *fileMetrics) Collect(ch chan<- prometheus.Metric) {
	for _, c := range m.set.All() {
		s, ok := c.sampleFiles()
		if !ok {
			continue
		}
		for _, x := range m.all {
			ch <- prometheus.MustNewConstMetric(x.desc, prometheus.GaugeValue, x.of(&s), c.Group)
		}
	}
}

// sampleFiles returns false if the group can't have files, and while the replica opens or closes.
func (c *Replica) sampleFiles() (s fileSample, ok bool) {
	row, ok := c.set.Catalog.Current().Group(c.Group)
	if !ok || !process.Closed(c.Started) || c.State.Position().Format < engine.FormatFiles {
		return s, false
	}
	v, err := c.State.View()
	if err != nil {
		return s, false
	}
	defer v.Close()
	r, limits := v.Files(), row.Settings().Files
	s.Summary, s.quota = r.Summary(), limits.Quota
	for name, folder := range limits.Folders {
		if folder.Quota > 0 {
			used := r.Folder(name)
			s.fullest = max(s.fullest, float64(used.Bytes+used.UploadBytes)/float64(folder.Quota))
		}
	}
	return s, r.Err() == nil
}
