//go:build clients

package conformance

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"net"
	"net/http"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

type visitKey struct{}

// visit is one call of a visitor.
type visit struct {
	visitor
	client *client.Client
	ctx    context.Context
	made   atomic.Bool
}

func addVisitor(ctx context.Context, h http.Header) {
	v := ctx.Value(visitKey{}).(*visit)
	token := v.First
	if v.made.Swap(true) {
		token = v.Later
	}
	h.Set("Authorization", "Bearer "+token)
}

func (v *visit) document() []byte {
	return fmt.Appendf(nil, `{"procedure": "echo", "params": {"owner": %q}}`, v.Mark)
}

func (v *visit) statement() client.Statement {
	return client.Statement{SQL: "select n from notes where owner = ?", Params: []any{v.Mark}}
}

// take reads up to count items, after the user has changed.
func take[T any](v *visit, count int, items iter.Seq2[T, error]) error {
	v.made.Store(true)
	for _, err := range items {
		count--
		if err != nil || count == 0 {
			return err
		}
	}
	return nil
}

// longGoCalls have callbacks, send after they have returned, or need real data for their later requests.
var longGoCalls = map[string]func(v *visit) error{
	"Client.Watch": func(v *visit) error {
		return take(v, 1, v.client.Watch(v.ctx, "g", v.document(), client.WatchOptions{}))
	},
	"Client.WatchSQL": func(v *visit) error {
		return take(v, 1, v.client.WatchSQL(v.ctx, "g", v.statement(), client.WatchOptions{}))
	},
	"Client.Changes": func(v *visit) error {
		return take(v, 1, v.client.Changes(v.ctx, "g", client.ChangesOptions{Once: true, Topics: []string{v.Mark}}))
	},
	"Topic.Read": func(v *visit) error {
		return take(v, 1, v.client.Topic("g", v.Mark).Read(v.ctx, client.TopicReadOptions{Now: true}))
	},
	"Files.List": func(v *visit) error {
		return take(v, 2, v.client.Files("g").List(v.ctx, client.ListFilesOptions{Prefix: v.Mark, PageSize: 1}))
	},
	"Files.Uploads": func(v *visit) error {
		return take(v, 2, v.client.Files("g").Uploads(v.ctx, client.ListUploadsOptions{Prefix: v.Mark}))
	},
	"Files.Put": func(v *visit) error {
		_, err := v.client.Files("g").Put(v.ctx, v.Mark+"/new", bytes.NewBuffer(make([]byte, 300_000)), client.PutFileOptions{})
		return err
	},
	"Client.KeepCaller": func(v *visit) error {
		ctx := v.client.KeepCaller(v.ctx)
		v.made.Store(true)
		_, err := v.client.Transact(ctx, "g", v.document(), "")
		return err
	},
	"Client.Select": func(v *visit) error {
		_, err := v.client.Select(v.ctx, "g", new([]struct{ N int }), v.statement(), client.SQLOptions{})
		return err
	},
	"Client.Stream": func(v *visit) error {
		s := v.client.Stream(v.ctx, "g", client.StreamOptions{})
		defer s.Close()
		v.made.Store(true)
		if err := s.Send(v.document()); err != nil {
			return err
		}
		line, err := s.Recv()
		if err == nil && line.Problem != nil {
			return line.Problem
		}
		return err
	},
	"Client.Certify": func(v *visit) error {
		_, err := v.client.Certify(v.ctx, "g", client.CertifyOptions{}, func(a *client.Attempt) error {
			v.made.Store(true)
			_, err := a.Row("notes", nil, v.Mark, 0)
			return err
		})
		return err
	},
	"Client.Begin": func(v *visit) error {
		tx := v.client.Begin(v.ctx, "g", "")
		v.made.Store(true)
		if _, err := tx.Execute(v.ctx, v.statement()); err != nil {
			return err
		}
		_, err := tx.Commit(v.ctx)
		return err
	},
	"Consumer.Work": func(v *visit) (failed error) {
		ctx, stop := context.WithCancel(v.ctx)
		defer stop()
		o := client.WorkOptions{OnError: func(err error) { failed = err }}
		err := v.client.Topic("g", v.Mark).Consumer("worker").Work(ctx, o, func(context.Context, *client.Delivery) error {
			stop()
			return nil
		})
		return cmp.Or(err, failed)
	},
	"Client.Hold": func(v *visit) error { // there is no such task, so it asks again
		ctx, stop := context.WithCancel(v.ctx)
		defer stop()
		var failures []error
		o := client.HoldOptions{Task: v.Mark, Node: "n1", Lease: 12 * time.Second}
		o.OnError = func(err error) {
			failures = append(failures, err)
			if len(failures) == 2 {
				stop()
			}
		}
		err := v.client.Hold(ctx, o, nil)
		if len(failures) < 2 {
			return err
		}
		if client.HasCode(failures[1], "unauthenticated") {
			return failures[1]
		}
		return nil
	},
}

// exemptGoCalls never renew a session, for these reasons.
var exemptGoCalls = map[string]string{
	"Client.Fetch":          "it makes one attempt",
	"Client.Ready":          "it makes one attempt",
	"Client.Restore":        "it can't read its recording again",
	"Client.Authentication": "nodes answer it for any token",
}

func driveGo(t *testing.T, plan callersPlan) (endings []callEnding) {
	// A new method may take a made-up argument for an address.
	transport := &http.Transport{DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, strings.TrimPrefix(plan.Server, "http://"))
	}}
	c, err := client.New(client.Config{Servers: []string{plan.Server}, AddHeaders: addVisitor, Transport: transport})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
	defer cancel()
	var calls sync.WaitGroup
	var mu sync.Mutex
	for _, who := range plan.Visitors {
		for kind, method := range callsOf(reflect.ValueOf(c), who.Mark) {
			v := &visit{visitor: who, client: c}
			v.ctx = context.WithValue(ctx, visitKey{}, v)
			run, long := longGoCalls[kind]
			if !long {
				run = func(v *visit) error { return v.improvise(method) }
			}
			calls.Go(func() {
				end := callEnding{Kind: kind, Code: "ok", Long: long}
				err := run(v)
				if p, refused := errors.AsType[*client.Problem](err); refused {
					end.Code = p.Code
				} else if err != nil {
					t.Errorf("%s: %v", kind, err)
				}
				mu.Lock()
				defer mu.Unlock()
				endings = append(endings, end)
			})
		}
	}
	calls.Wait()
	return endings
}

// callsOf returns the methods with a context of a client, and of the handles that its other methods return.
func callsOf(handle reflect.Value, mark string) map[string]reflect.Value {
	calls := map[string]reflect.Value{}
	for m, method := range handle.Methods() {
		kind, signature := handle.Type().Elem().Name()+"."+m.Name, method.Type()
		switch {
		case signature.NumIn() == 0, exemptGoCalls[kind] != "":
		case signature.In(0) == reflect.TypeFor[context.Context]():
			calls[kind] = method
		default:
			names := []reflect.Value{reflect.ValueOf("g"), reflect.ValueOf(mark)}
			maps.Copy(calls, callsOf(method.Call(names[:signature.NumIn()])[0], mark))
		}
	}
	return calls
}

// improvise calls a method with arguments that only need to reach the node.
func (v *visit) improvise(method reflect.Value) error {
	signature := method.Type()
	if signature.Out(signature.NumOut()-1) != reflect.TypeFor[error]() {
		return errors.New("it may send after it has returned: add it to longGoCalls")
	}
	args := []reflect.Value{reflect.ValueOf(v.ctx)}
	for i := 1; i < signature.NumIn(); i++ {
		if signature.In(i).Kind() == reflect.Func {
			return errors.New("it has a callback: add it to longGoCalls")
		}
		args = append(args, v.argument(signature.In(i)))
	}
	if len(args) > 1 && args[1].Type() == reflect.TypeFor[string]() {
		args[1] = reflect.ValueOf("g") // usually the group, which calls must share to meet in a batch
	}
	invoke := method.Call
	if signature.IsVariadic() {
		invoke = method.CallSlice
	}
	results := invoke(args)
	err, _ := results[len(results)-1].Interface().(error)
	if open, ok := results[0].Interface().(io.Closer); ok && err == nil {
		return open.Close()
	}
	return err
}

func (v *visit) argument(of reflect.Type) reflect.Value {
	for _, sample := range []any{v.Mark, v.document(), v.statement(), strings.NewReader(v.Mark), client.TaskDefinition{"group": "g"}} {
		if reflect.TypeOf(sample).AssignableTo(of) {
			return reflect.ValueOf(sample)
		}
	}
	switch of.Kind() {
	case reflect.Pointer:
		return reflect.New(of.Elem())
	case reflect.Slice:
		return reflect.Append(reflect.Zero(of), v.argument(of.Elem()))
	}
	return reflect.Zero(of)
}
