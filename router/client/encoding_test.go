package client_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
)

const (
	latin1Name = "M\xfcller"
	utf8Name   = "Müller"
)

// placement is a value that has a text in one place, and nothing else that it doesn't need.
type placement struct {
	place string
	value reflect.Value
}

// placements returns a value of a type for each place where it can have a text.
func placements(typ reflect.Type, text string, outer ...reflect.Type) (all []placement) {
	if slices.Contains(outer, typ) {
		return nil
	}
	add := func(place string, inner reflect.Type, put func(into, v reflect.Value)) {
		for _, p := range placements(inner, text, append(slices.Clip(outer), typ)...) {
			into := reflect.New(typ).Elem()
			put(into, p.value)
			all = append(all, placement{place + p.place, into})
		}
	}
	switch typ.Kind() {
	case reflect.String:
		return []placement{{"", reflect.ValueOf(text).Convert(typ)}}
	case reflect.Interface:
		if typ.NumMethod() == 0 {
			return []placement{{"", reflect.ValueOf(text)}, {".member", reflect.ValueOf(map[string]string{"member": text})}}
		}
	case reflect.Pointer:
		add("", typ.Elem(), func(into, v reflect.Value) {
			into.Set(reflect.New(typ.Elem()))
			into.Elem().Set(v)
		})
	case reflect.Slice:
		add("[0]", typ.Elem(), func(into, v reflect.Value) { into.Set(reflect.Append(into, v)) })
	case reflect.Map:
		add("[name]", typ.Key(), func(into, v reflect.Value) {
			into.Set(reflect.MakeMap(typ))
			into.SetMapIndex(v, plainValue(typ.Elem()))
		})
		add("[value]", typ.Elem(), func(into, v reflect.Value) {
			into.Set(reflect.MakeMap(typ))
			into.SetMapIndex(plainValue(typ.Key()), v)
		})
	case reflect.Struct:
		for field := range typ.Fields() {
			if field.IsExported() {
				add("."+field.Name, field.Type, func(into, v reflect.Value) { into.FieldByIndex(field.Index).Set(v) })
			}
		}
	}
	return all
}

// plainValue returns an argument that the client is likely to accept.
func plainValue(typ reflect.Type) reflect.Value {
	switch {
	case typ.Kind() == reflect.String:
		return reflect.ValueOf("a").Convert(typ)
	case typ == reflect.TypeFor[[]byte](), typ == reflect.TypeFor[json.RawMessage]():
		return reflect.ValueOf([]byte("{}")).Convert(typ)
	case typ == reflect.TypeFor[io.Reader](), typ == reflect.TypeFor[io.ReadSeeker]():
		return reflect.ValueOf(strings.NewReader("content"))
	case typ.Kind() == reflect.Pointer:
		return reflect.New(typ.Elem())
	case typ.Kind() == reflect.Slice:
		return reflect.Append(reflect.Zero(typ), plainValue(typ.Elem()))
	case typ.Kind() == reflect.Func:
		return reflect.MakeFunc(typ, func([]reflect.Value) (results []reflect.Value) {
			for out := range typ.Outs() {
				results = append(results, reflect.Zero(out))
			}
			return results
		})
	}
	return reflect.Zero(typ)
}

// textCall calls a method with a text in one place of its arguments.
type textCall func(ctx context.Context, receiver any)

// textCalls invents such a call for each place in each method of a type.
func textCalls(receiver reflect.Type, text string) iter.Seq2[string, textCall] {
	return func(yield func(string, textCall) bool) {
		for method := range receiver.Methods() {
			if !sends(method) {
				continue
			}
			for i := 1; i < method.Type.NumIn(); i++ {
				for _, p := range placements(method.Type.In(i), text) {
					place := fmt.Sprintf("%s.%s #%d%s", receiver.Elem().Name(), method.Name, i, p.place)
					if !yield(place, func(ctx context.Context, on any) { callWith(ctx, on, method, i, p.value) }) {
						return
					}
				}
			}
		}
	}
}

// sends reports whether a method's arguments can become part of a request.
func sends(method reflect.Method) bool {
	takes := slices.Collect(method.Type.Ins())
	return slices.Contains(takes, reflect.TypeFor[context.Context]()) || takes[0] == reflect.TypeFor[*client.Attempt]()
}

func callWith(ctx context.Context, receiver any, method reflect.Method, position int, argument reflect.Value) {
	args := []reflect.Value{reflect.ValueOf(receiver)}
	for i := 1; i < method.Type.NumIn(); i++ {
		switch typ := method.Type.In(i); {
		case i == position:
			args = append(args, argument)
		case typ == reflect.TypeFor[context.Context]():
			args = append(args, reflect.ValueOf(ctx))
		default:
			args = append(args, plainValue(typ))
		}
	}
	call := method.Func.Call
	if method.Type.IsVariadic() {
		call = method.Func.CallSlice
	}
	for _, result := range call(args) {
		if stream, ok := reflect.TypeAssert[*client.Stream](result); ok {
			_ = stream.Send([]byte("{}"))
			_, _ = stream.Recv()
			stream.Close()
		}
		if result.Kind() == reflect.Func && result.Type().CanSeq2() {
			for range result.Seq2() {
				break
			}
		}
	}
}

// bodiesWith makes all calls with a text, and returns the body of each one's first request.
func bodiesWith(t *testing.T, text string) map[string]string {
	bodies := map[string]string{}
	try := func(place string, call func(context.Context, *client.Client)) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		first := make(chan string, 1)
		c, err := client.New(client.Config{Servers: []string{"http://127.0.0.1:1"}, Transport: firstBody{first, cancel}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		call(ctx, c)
		select {
		case bodies[place] = <-first:
		default:
		}
	}
	for _, receiver := range []func(context.Context, *client.Client) any{
		func(_ context.Context, c *client.Client) any { return c },
		func(_ context.Context, c *client.Client) any { return c.Files("g") },
		func(_ context.Context, c *client.Client) any { return c.Timers("g") },
		func(_ context.Context, c *client.Client) any { return c.Topic("g", "t") },
		func(_ context.Context, c *client.Client) any { return c.Topic("g", "t").Consumer("c") },
		func(ctx context.Context, c *client.Client) any { return c.Begin(ctx, "g", "") },
	} {
		typ := reflect.TypeOf(receiver(t.Context(), newClient(t, client.Config{}, "http://127.0.0.1:1")))
		for place, call := range textCalls(typ, text) {
			try(place, func(ctx context.Context, c *client.Client) { call(ctx, receiver(ctx, c)) })
		}
	}
	for place, call := range textCalls(reflect.TypeFor[*client.Attempt](), text) {
		try(place, func(ctx context.Context, c *client.Client) {
			_, _ = c.Certify(ctx, "g", client.CertifyOptions{}, func(a *client.Attempt) error {
				call(ctx, a)
				return nil
			})
		})
	}
	try("Tx.Execute with an id", func(ctx context.Context, c *client.Client) {
		_, _ = c.Begin(ctx, "g", text).Execute(ctx, client.Statement{SQL: "DELETE FROM t"})
	})
	return bodies
}

// firstBody is a transport without a network. It keeps the first line of the first request, and then ends the call.
type firstBody struct {
	body   chan<- string
	cancel context.CancelFunc
}

func (f firstBody) RoundTrip(r *http.Request) (*http.Response, error) {
	defer f.cancel()
	var line string
	if r.Body != nil {
		defer r.Body.Close()
		line, _ = bufio.NewReader(r.Body).ReadString('\n')
	}
	select {
	case f.body <- line:
	default:
	}
	return nil, context.Canceled
}

// Müller and Möller in Latin-1 would become the same key, user or tenant.
func TestNoCallReplacesLettersThatAreNotUTF8(t *testing.T) {
	const reason = "Consumer.Retry #3" // only people read it, so it must not keep a message from being retried
	broken := bodiesWith(t, latin1Name)
	if _, isSent := broken[reason]; !isSent {
		t.Error("a reason that isn't UTF-8 has prevented a retry")
	}
	for place, body := range broken {
		if place != reason && (strings.Contains(body, `\ufffd`) || strings.Contains(body, "\ufffd")) {
			t.Errorf("%s has sent %s", place, body)
		}
	}
	reached := 0
	for _, body := range bodiesWith(t, utf8Name) {
		if strings.Contains(body, utf8Name) {
			reached++
		}
	}
	if reached < 150 {
		t.Errorf("only %d invented calls send their text, so they check too little", reached)
	}
}

func TestTheErrorForAnotherEncodingNamesThePlaceAndTheFix(t *testing.T) {
	n := newNode(t, func(_ int, w http.ResponseWriter, _ *http.Request) { commit(w, "id") })
	c := newClient(t, client.Config{}, n.URL)
	statement := client.Statement{SQL: "DELETE FROM t WHERE tenant = :tenant", Named: map[string]any{"tenant": latin1Name}}
	_, inStatement := c.Execute(t.Context(), "g", []client.Statement{statement}, "")
	_, inMessage := c.Topic("g", "t").Append(t.Context(), client.NewMessage{Value: map[string]string{"tenant": latin1Name}})
	_, inSession := c.Session(t.Context(), client.SessionOptions{Role: "member", User: &client.SessionUser{Name: latin1Name}})
	for pointer, err := range map[string]error{"/statements/0/params/tenant": inStatement, "/value/tenant": inMessage, "/user": inSession} {
		want := fmt.Sprintf("the text at %q is not UTF-8: convert it, or encode bytes as hex or base64", pointer)
		if err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	if sent := n.requests(); len(sent) > 0 {
		t.Errorf("sent %+v", sent)
	}
}
