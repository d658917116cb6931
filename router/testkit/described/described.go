package described

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
	"github.com/getkin/kin-openapi/routers/gorillamux"
)

// Checker is an http.RoundTripper.
type Checker struct {
	// Base sends the requests. The default is http.DefaultTransport.
	Base http.RoundTripper

	doc    *openapi3.T
	router routers.Router

	mu    sync.Mutex
	seen  map[string]bool // operation and status
	wrong []error
}

// New parses and validates a description.
func New(text []byte) (*Checker, error) {
	text, err := withOtherContent(text)
	if err != nil {
		return nil, err
	}
	doc, err := openapi3.NewLoader().LoadFromData(text)
	if err != nil {
		return nil, fmt.Errorf("read the description: %w", err)
	}
	c := &Checker{doc: doc, seen: map[string]bool{}}
	if err := doc.Validate(openapi3.NewLoader().Context); err != nil {
		return nil, fmt.Errorf("the description is not valid OpenAPI: %w", err)
	}
	if c.router, err = gorillamux.NewRouter(doc); err != nil {
		return nil, fmt.Errorf("find the description's routes: %w", err)
	}
	return c, nil
}

// withOtherContent moves the media types of x-other-content to content, so that they are validated too.
func withOtherContent(text []byte) ([]byte, error) {
	doc, err := parse(text)
	if err != nil {
		return nil, err
	}
	walk("", doc, func(_ string, o object) {
		if content := field(o, "content"); content != nil {
			maps.Copy(content, field(o, otherContent))
			delete(o, otherContent)
		}
	})
	return json.Marshal(doc)
}

// Doc returns the description, with all media types under content.
func (c *Checker) Doc() *openapi3.T { return c.doc }

// RoundTrip forwards a request and records an error if the response does not match the description.
func (c *Checker) RoundTrip(rq *http.Request) (*http.Response, error) {
	base := c.Base
	if base == nil {
		base = http.DefaultTransport
	}
	rs, err := base.RoundTrip(rq)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(rs.Body)
	err = errors.Join(err, rs.Body.Close())
	if err != nil {
		return nil, err
	}
	rs.Body = io.NopCloser(bytes.NewReader(body))
	c.check(rq, rs, body)
	return rs, nil
}

// check validates one response.
func (c *Checker) check(rq *http.Request, rs *http.Response, body []byte) {
	route, params, err := c.router.FindRoute(rq)
	if err != nil {
		if rs.StatusCode != http.StatusNotFound && rs.StatusCode != http.StatusMethodNotAllowed {
			c.note(fmt.Errorf("%s %s is answered with %d, and is not described: %w", rq.Method, rq.URL.Path, rs.StatusCode, err))
		}
		return
	}
	input := &openapi3filter.ResponseValidationInput{
		RequestValidationInput: &openapi3filter.RequestValidationInput{Request: rq, PathParams: params, Route: route},
		Status:                 rs.StatusCode, Header: rs.Header,
		// OpenAPI can't describe NDJSON streams and recordings.
		Options: &openapi3filter.Options{ExcludeResponseBody: !structured(rs.Header.Get("Content-Type"))},
	}
	input.SetBodyBytes(body)
	if err := openapi3filter.ValidateResponse(rq.Context(), input); err != nil {
		c.note(fmt.Errorf("%s %s: the answer %d %s is not as described: %w", rq.Method, rq.URL.Path, rs.StatusCode, body, err))
	}
	if kind := rs.Header.Get("Content-Type"); !structured(kind) && len(body) > 0 && !hasMediaType(route.Operation, rs.StatusCode, kind) {
		c.note(fmt.Errorf("%s %s: the answer %d has the media type %q, which is not described", rq.Method, rq.URL.Path, rs.StatusCode, kind))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen[seenAs(route.Operation.OperationID, rs.StatusCode/100 == 2)] = true
}

func hasMediaType(o *openapi3.Operation, status int, contentType string) bool {
	answer := cmp.Or(o.Responses.Status(status), o.Responses.Default())
	return answer != nil && answer.Value.Content.Get(contentType) != nil
}

func seenAs(operation string, done bool) string { return fmt.Sprint(operation, " ", done) }

// structured reports whether OpenAPI can describe a body of this type.
func structured(contentType string) bool {
	for _, known := range []string{"application/json", "application/problem+json", "application/yaml"} {
		if contentType == known {
			return true
		}
	}
	return false
}

func (c *Checker) note(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.wrong = append(c.wrong, err)
}

// Wrong returns the errors of all responses that did not match the description.
func (c *Checker) Wrong() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return errors.Join(c.wrong...)
}

// Unseen returns the names of the operations that never succeeded.
func (c *Checker) Unseen() (names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, item := range c.doc.Paths.Map() {
		for _, o := range item.Operations() {
			if !c.seen[seenAs(o.OperationID, true)] {
				names = append(names, o.OperationID)
			}
		}
	}
	slices.Sort(names)
	return names
}

// CheckMembers compares the JSON fields of structs with the properties of the schemas that they stand for.
func (c *Checker) CheckMembers(structs map[string]any) error {
	var wrong []error
	for name, of := range structs {
		schema := c.doc.Components.Schemas[name]
		if schema == nil {
			wrong = append(wrong, fmt.Errorf("openapi.yaml has no schema %s", name))
			continue
		}
		members := slices.Compact(slices.Sorted(slices.Values(membersOf(reflect.TypeOf(of)))))
		if described := slices.Sorted(maps.Keys(schema.Value.Properties)); !slices.Equal(members, described) {
			wrong = append(wrong, fmt.Errorf("%s has the members\n%v, and openapi.yaml describes\n%v", name, members, described))
		}
	}
	return errors.Join(wrong...)
}

// membersOf returns a struct's JSON field names, including embedded ones.
func membersOf(t reflect.Type) (names []string) {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	for i := range t.NumField() {
		f := t.Field(i)
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case name == "" && f.Anonymous:
			names = append(names, membersOf(f.Type)...)
		case name != "-" && name != "":
			names = append(names, name)
		}
	}
	return names
}
