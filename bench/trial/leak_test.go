package trial

import (
	"context"
	"log"
	"os"
	"testing"

	"go.uber.org/goleak"

	"lockstep/bench/benchtest"
	"lockstep/bench/speed"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == speed.ApplicationCommand { // a test has deployed this program
		log.Fatal(speed.Application(context.Background(), os.Args[2]))
	}
	goleak.VerifyTestMain(m, benchtest.Lingering()...)
}
