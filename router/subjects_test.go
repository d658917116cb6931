package router

import "slices"

// unfaked has the methods that the fake cluster lacks. They panic.
type unfaked struct {
	Tasks
	Policies
}

// subjectRoutes returns the routes that a node adds, so that the tests cover the whole API.
func subjectRoutes(cluster *fakeCluster) []Route {
	partly := struct {
		*fakeCluster
		unfaked
	}{fakeCluster: cluster}
	services := Services{Groups: cluster, Settings: cluster, Copies: cluster, Tasks: partly, Policies: partly, Partitions: cluster, Nodes: cluster, Tokens: cluster}
	return slices.Concat(AdminRoutes(services), TopicRoutes(), TimerRoutes())
}
