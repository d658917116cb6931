// Command generators uses the clients that oapi-codegen generates, and fails if an answer is wrong.
// generators_test.go runs it. The group has schema.yaml and no rows.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"reflect"
	"time"
)

var server, group = os.Getenv("LOCKSTEP_SERVER"), os.Getenv("LOCKSTEP_GROUP")

func main() {
	log.SetFlags(log.Lshortfile)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	useAPI(ctx)
	useGroup(ctx)
}

func authorize(_ context.Context, rq *http.Request) error {
	rq.Header.Set("Authorization", "Bearer "+os.Getenv("LOCKSTEP_TOKEN"))
	return nil
}

func must[T any](v T, err error) T {
	if err != nil {
		fail(err.Error())
	}
	return v
}

// given returns the variant of an answer that is expected, or fails with the answer's body.
func given[T any](variant *T, body []byte) T {
	if variant == nil {
		fail("unexpected answer: " + string(body))
	}
	return *variant
}

func expect[T any](got, want T) {
	if !reflect.DeepEqual(got, want) {
		fail(fmt.Sprintf("got %+v, want %+v", got, want))
	}
}

// fail ends the program and names the line that called its caller.
func fail(message string) {
	_ = log.Output(3, message) // the exit code reports the failure anyway
	os.Exit(1)
}
