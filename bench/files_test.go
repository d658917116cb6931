package bench

import (
	"bytes"
	"compress/flate"
	"io"
	"testing"
	"time"
)

func TestFilesAreMeasuredAndSurviveKills(t *testing.T) {
	r, err := RunFiles(timed(t), FilesConfig{
		Cluster: ClusterConfig{Binary: build(t), Dir: folder(t), Group: "bench"}, Connections: 4,
		Size: 2 << 20, Quiet: 50 * time.Millisecond, Repeat: 1, Duration: 150 * time.Millisecond,
		KillSize: 20e6, Down: 100 * time.Millisecond,
	})
	if err != nil {
		t.Fatal(err)
	}
	if min(r.Disk, r.Upload, r.Download) <= 0 || len(r.Goals) < 2 || len(r.Nodes) != 3 || r.Nodes[0].Peak <= 0 || len(r.Pairs) != 1 {
		t.Errorf("got %+v", r.FileSpeed)
	}
	if k := r.Kills; len(k) != 2 || !k[0].Receiving || !k[1].Primary || k[1].Sent >= 100 {
		t.Errorf("got the kills %+v", k)
	}
}

func TestNoiseIsIncompressibleAndCanBeContinued(t *testing.T) {
	content := noise{seed: 1, size: 100_003}
	whole, err := io.ReadAll(content.reader())
	if err != nil || int64(len(whole)) != content.size {
		t.Fatalf("read %d bytes: %v", len(whole), err)
	}
	for offset := range int64(17) {
		part := make([]byte, 3*offset)
		if content.fill(part, offset); !bytes.HasPrefix(whole[offset:], part) {
			t.Errorf("the content differs from offset %d on", offset)
		}
	}
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.BestCompression)
	w.Write(whole)
	if w.Close(); packed.Len() < len(whole) {
		t.Errorf("%d bytes were compressed to %d", len(whole), packed.Len())
	}
}
