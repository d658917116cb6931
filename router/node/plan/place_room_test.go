package plan

import "testing"

func TestArrivingCopiesTakeRoom(t *testing.T) {
	c := &Cluster{HasRoom: func(_ uint64, groups []*Group) bool { return len(groups) <= 1 }}
	for i, name := range []string{"n1", "n2", "n3"} {
		c.Nodes = append(c.Nodes, Node{ID: uint64(i + 1), Name: name, Available: true})
	}
	c.Groups = []Group{
		{Name: "a", Replicas: []Replica{{Node: 1}, {Node: 2}}},
		{Name: "b", Replicas: []Replica{{Node: 1}, {Node: 2}, {Node: 3, Replaces: 2}}},
	}
	if n, refused := c.PlaceWithRoom("a", 2); refused == nil {
		t.Errorf("a goes to %s while b arrives there", n.Name)
	}
	c.Groups[1].Replicas = []Replica{{Node: 1}, {Node: 3, Replaces: 2}}
	if n, refused := c.PlaceWithRoom("a", 2); n.Name != "n3" {
		t.Errorf("after b has arrived, a is refused: %v", refused)
	}
}
