package router

import "testing"

// Nobody may ever read the metrics.
func TestDeletedGroupsAreForgottenWithoutAScrape(t *testing.T) {
	cluster := &fakeCluster{}
	s, err := New(configOf(cluster))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Shutdown(t.Context())
	for _, name := range []string{"first", "second"} {
		cluster.groups = map[string]*fakeGroup{name: newBank(t)}
		if _, p := s.find(name); p != nil {
			t.Fatal(p)
		}
	}
	if _, kept := s.localGroups.Load("first"); kept {
		t.Error("the server still has the deleted group")
	}
}
