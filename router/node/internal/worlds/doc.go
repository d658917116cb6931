// Package worlds has only a test. It checks that a tenant can't tell whether it shares its group.
//
// # The idea
//
// A world is a real node. In one, the tenant bolt is alone. In the other, a neighbour works beside it, with
// the same ids, keys and names. Each of bolt's requests goes to both worlds, and the answers must be
// equal. So the test needs no model of what is right. The person pat works for both tenants.
//
// # How a seed runs
//
//	routes_test.go       draws routes from the router's table
//	stories_test.go      has the requests that lead up to each route, with placeholders
//	grammar_test.go      fills the placeholders
//	trial_test.go        interleaves the tenants' requests
//	events_test.go       changes schemas, roles and memberships, and lets requests overlap
//	sharing_test.go      lets the neighbour reach its quota, hold a row, and run a statement in batches
//	differences_test.go  lists all that may differ
//	planted_test.go      has bugs that the test must find
//
// A failure names its seed and shows both answers. To see all requests of seed 7, run:
//
//	go test ./router/node/internal/worlds -run TwoWorlds -worlds.seed 7
//
// # What it never does
//
// It doesn't find a bug that is the same in both worlds, and it measures no time. It injects no
// faults, and no request is forwarded to another node. The seeds avoid what a tenant must notice, such as
// a unique value that its neighbour has. The transcripts in testdata/shared have those answers.
package worlds
