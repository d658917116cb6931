package router

import (
	"errors"
	"fmt"
	"math/bits"
	"net/url"
	"slices"
	"strings"
)

// maxSegments limits the segments of a pattern.
const maxSegments = 8

// routeTable finds the route of a path. It is read-only once it is built.
type routeTable struct {
	all     []*servedRoute // without unknown
	unknown *servedRoute
	root    branch
}

// servedRoute is a Route with what the server derives from it.
type servedRoute struct {
	Route
	verbs Verb
	// refusal stands in for the methods that the route lacks. Checks run before those are refused.
	refusal Method
	series  routeSeries
}

// branch has the patterns that begin with the same segments. It never has both words and a
// parameter, so a path has at most one way through the table.
type branch struct {
	route   *servedRoute // of the pattern that ends here
	pattern string
	words   map[string]*branch
	param   string  // as in the pattern, if the next segment is a parameter
	next    *branch // after that parameter
}

func newRouteTable(routes []Route) (*routeTable, error) {
	t := &routeTable{unknown: &servedRoute{Route: Route{Name: "unknown"}, refusal: Method{Needs: Public, Traits: untraced}}}
	for _, r := range routes {
		if err := t.add(r); err != nil {
			return nil, fmt.Errorf("the route %q at %s: %w", r.Name, r.Path, err)
		}
	}
	return t, nil
}

func (t *routeTable) add(r Route) error {
	if r.Name == "" || r.Name == t.unknown.Name || t.named(r.Name) != nil {
		return errors.New("give it a name of its own")
	}
	if len(r.Methods) == 0 {
		return errors.New("give it a method")
	}
	served := &servedRoute{Route: r, refusal: Method{Needs: Public, Traits: r.Methods[0].Traits}}
	for _, m := range r.Methods {
		switch {
		case bits.OnesCount8(uint8(m.Verb)) != 1 || served.verbs&m.Verb != 0:
			return errors.New("give each method one verb of its own")
		case m.Needs == 0:
			return fmt.Errorf("say in Needs who may use %s", m.Verb.allow())
		case m.Serve == nil:
			return fmt.Errorf("give %s a handler", m.Verb.allow())
		case m.Needs != Public:
			served.refusal.Needs = AnyCaller
		}
		served.verbs |= m.Verb
		served.refusal.Traits &= m.Traits
	}
	for _, pattern := range append([]string{r.Path}, r.Also...) {
		if r.Where != AnyNode && !strings.Contains(pattern, groupParam) {
			return errors.New("it needs {group} in its path, or Where must be AnyNode")
		}
		if err := t.root.add(pattern, served); err != nil {
			return err
		}
	}
	t.all = append(t.all, served)
	return nil
}

const groupParam = "{group}"

func isParam(segment string) bool { return segment == "*" || strings.HasPrefix(segment, "{") }
func isRest(param string) bool    { return param == "*" || strings.HasSuffix(param, "...}") }

func (b *branch) add(pattern string, r *servedRoute) error {
	segments := strings.Split(pattern, "/")
	args := strings.Count(pattern, "{") + strings.Count(pattern, "*") - strings.Count(pattern, groupParam)
	if segments[0] != "" || len(segments) > maxSegments+1 || args > 2 || slices.ContainsFunc(segments[:len(segments)-1], isRest) {
		return fmt.Errorf("a path begins with a slash, has at most %d segments and two parameters besides {group}, and only ends with a rest", maxSegments)
	}
	for _, segment := range segments[1:] {
		if b = b.grow(segment); b == nil {
			return fmt.Errorf("%s clashes with another route, whose segment there could mean the same", segment)
		}
	}
	if b.route != nil {
		return fmt.Errorf("the route %q has the same path", b.route.Name)
	}
	b.route, b.pattern = r, pattern
	return nil
}

// grow returns the branch after a segment of a pattern, or nil if that would be ambiguous.
func (b *branch) grow(segment string) *branch {
	if isParam(segment) {
		if b.next == nil {
			b.param, b.next = segment, &branch{}
		}
	} else if b.words[segment] == nil {
		if b.words == nil {
			b.words = map[string]*branch{}
		}
		b.words[segment] = &branch{}
	}
	for word := range b.words {
		if b.next != nil && (word != "" || b.param == "*") { // only * matches an empty segment
			return nil
		}
	}
	if segment == b.param && b.next != nil {
		return b.next
	}
	return b.words[segment]
}

// named returns the route with a name, or nil.
func (t *routeTable) named(name string) *servedRoute {
	for _, r := range t.all {
		if r.Name == name {
			return r
		}
	}
	return nil
}

// match is where a path leads.
type match struct {
	route   *servedRoute
	pattern string // the route's Path, or one of Also
	group   string
	args    [2]string
}

// find resolves a raw path. It splits before it unescapes, so an id may contain a slash.
func (t *routeTable) find(path string) match {
	m := t.root.walk(path)
	if m.route != nil && (m.route.Valid == nil || m.route.Valid(m.args[0])) {
		return m
	}
	if m.group == "" || !wellFormed(path) { // otherwise the refusal names the group
		return match{route: t.unknown}
	}
	return match{route: t.unknown, group: m.group}
}

// walk follows a path as far as it can. The route is nil if that isn't the end of a pattern.
func (b *branch) walk(path string) (m match) {
	rest, more := strings.CutPrefix(path, "/")
	for args := m.args[:0]; more; {
		segment, after, follows := strings.Cut(rest, "/")
		if b.next == nil || rest == "" && b.param != "*" {
			if b = b.word(segment, m.group != "" || len(args) > 0); b == nil {
				return m
			}
			rest, more = after, follows
			continue
		}
		if isRest(b.param) {
			segment, follows = rest, false
		}
		if b.param != "*" {
			if segment, _ = unescape(segment); segment == "" {
				return m
			}
		}
		if b.param == groupParam {
			m.group = segment
		} else {
			args = append(args, segment)
		}
		b, rest, more = b.next, after, follows
	}
	m.route, m.pattern = b.route, b.pattern
	return m
}

// word returns the branch after a fixed segment, or nil. A word may be escaped only after a
// parameter, and never before a rest.
func (b *branch) word(segment string, afterParam bool) *branch {
	if next := b.words[segment]; next != nil || !afterParam {
		return next
	}
	plain, ok := unescape(segment)
	if next := b.words[plain]; ok && next != nil && !isRest(next.param) {
		return next
	}
	return nil
}

// wellFormed reports whether some pattern could have a path's segments.
func wellFormed(path string) bool {
	segments := strings.SplitN(path, "/", maxSegments+2)[1:]
	return len(segments) <= maxSegments && !slices.ContainsFunc(segments, func(segment string) bool {
		plain, _ := unescape(segment)
		return plain == ""
	})
}

// unescape decodes percent-encoding. It returns "" and false if that is invalid.
func unescape(segment string) (string, bool) {
	plain, err := url.PathUnescape(segment)
	return plain, err == nil
}

// method returns the route's method for a verb, or else its refusal.
func (r *servedRoute) method(verb Verb) *Method {
	for i := range r.Methods {
		if r.Methods[i].Verb == verb {
			return &r.Methods[i]
		}
	}
	return &r.refusal
}
