package worlds

import (
	"math/rand/v2"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// routeTable is printed from the router's table. TestRoutes in package router fails until the two agree.
const routeTable = "../../../testdata/routes"

// route is one method of the router's table.
type route struct {
	name  string // with the verb, such as "GET rows"
	verb  string
	path  string // the pattern
	needs string
}

func (r route) admitsUsers() bool {
	return slices.Contains([]string{"public", "guest", "caller"}, r.needs)
}

func readRoutes(t *testing.T) (all []route) {
	text, err := os.ReadFile(routeTable)
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(text), "----\n")
	table, _, _ = strings.Cut(table, "\n\n")
	var name, path string
	for line := range strings.Lines(table) {
		words := strings.Fields(line)
		if strings.HasPrefix(line, " ") {
			all = append(all, route{name: words[0] + " " + name, verb: words[0], path: path, needs: words[1]})
		} else {
			name, path = words[0], strings.TrimSuffix(words[1], ":")
		}
	}
	return all
}

// rareTurn is the number of seeds in which a route without a weight is drawn once.
const rareTurn = 5

// drawRoutes returns the routes of a seed, in random order.
func drawRoutes(all []route, seed int, random *rand.Rand) (drawn []route) {
	// Only these are counted, so that a new route for operators changes no seed.
	forUsers := slices.DeleteFunc(slices.Clone(all), func(r route) bool { return !r.admitsUsers() })
	for i, r := range forUsers {
		times := generators[r.name].weight
		if times == 0 && (seed+i)%rareTurn == 0 {
			times = 1
		}
		drawn = append(drawn, slices.Repeat([]route{r}, times)...)
	}
	random.Shuffle(len(drawn), func(i, j int) { drawn[i], drawn[j] = drawn[j], drawn[i] })
	return drawn
}

func TestEachRouteOfUsersHasAGenerator(t *testing.T) {
	known := map[string]bool{}
	for _, r := range readRoutes(t) {
		_, has := generators[r.name]
		if r.admitsUsers() && !has {
			t.Errorf("a user can reach %s %s: add %q to generators", r.verb, r.path, r.name)
		}
		known[r.name] = r.admitsUsers()
	}
	for name := range generators {
		if !known[name] {
			t.Errorf("the table has no route %q for users: remove it from generators", name)
		}
	}
}

// That is why they need no generator.
func TestAllOtherRoutesRefuseUsers(t *testing.T) {
	t.Parallel()
	w := startPlainWorld(t)
	parameter := regexp.MustCompile(`\{.*?\}`)
	for _, r := range readRoutes(t) {
		if r.admitsUsers() {
			continue
		}
		got := w.send(request{by: bolt.users()[0], verb: r.verb, path: parameter.ReplaceAllString(r.path, "g")})
		if got.status != http.StatusForbidden {
			t.Errorf("%s needs the role %s, but a user got %s", r.name, r.needs, got)
		}
	}
}
