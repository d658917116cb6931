package peers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"lockstep/bench/cluster"
	"lockstep/bench/compare"
	"lockstep/bench/messages"
)

// natsBroker is a JetStream stream with three replicas and a pull consumer.
type natsBroker struct {
	programs  *cluster.Programs
	about     compare.About
	addresses map[string]string // by server name
	leader    string            // address of the stream's leader, which all clients use
}

// natsWithoutSync matches the versions before 2.10, such as Debian 12's.
var natsWithoutSync = regexp.MustCompile(`^2\.\d\.`)

// startSyncedNATS syncs before it confirms a message, like the other systems.
func startSyncedNATS(ctx context.Context, program, dir string) (compare.Broker, error) {
	if v, _ := version(ctx, program); natsWithoutSync.MatchString(v) { // startNATS reports an error
		return nil, fmt.Errorf("%w: sync_interval needs version 2.10, not %s, so nats-synced is left out", errors.ErrUnsupported, v)
	}
	return startNATS(ctx, program, dir, "sync_interval: always", compare.About{Name: "nats-synced", Settings: "JetStream, 3 replicas, sync_interval always"})
}

// startDefaultNATS is how most people run it.
func startDefaultNATS(ctx context.Context, program, dir string) (compare.Broker, error) {
	return startNATS(ctx, program, dir, "", compare.About{Name: "nats", Settings: "JetStream, 3 replicas, defaults: confirms before it syncs, so a power failure can lose it"})
}

func startNATS(ctx context.Context, program, dir, settings string, about compare.About) (_ compare.Broker, err error) {
	b := &natsBroker{about: about, addresses: map[string]string{}}
	if b.about.Version, err = version(ctx, program); err != nil {
		return nil, err
	}
	ports, err := cluster.FreePorts(2 * processes)
	if err != nil {
		return nil, err
	}
	if b.programs, err = cluster.NewPrograms(dir, "nats", nil, syscall.SIGINT); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, b.Close())
		}
	}()
	var routes []string
	for _, port := range ports[processes:] {
		routes = append(routes, strconv.Quote("nats://"+local(port)))
	}
	for i := range processes {
		name := fmt.Sprintf("nats%d", i+1)
		b.addresses[name] = local(ports[i])
		config := fmt.Appendf(nil, natsConfig, name, local(ports[i]), name, settings, local(ports[processes+i]), strings.Join(routes, ", "))
		if err := os.WriteFile(filepath.Join(b.programs.Dir, name+".conf"), config, 0o600); err != nil {
			return nil, err
		}
		if err := b.programs.Start(name, program, "--config", name+".conf"); err != nil {
			return nil, err
		}
	}
	return b, await(ctx, b.programs, func(ctx context.Context) error { return b.create(ctx, local(ports[0])) })
}

const natsConfig = `server_name: %q
listen: %q
jetstream {
  store_dir: %q
  %s
}
cluster {
  name: bench
  listen: %q
  routes: [%s]
}
`

// create creates the stream and the consumer, and finds the leader.
func (b *natsBroker) create(ctx context.Context, address string) error {
	q, err := dialNATS(address)
	if err != nil {
		return err
	}
	defer q.Close()
	stream, err := q.js.CreateStream(ctx, jetstream.StreamConfig{Name: topicName, Replicas: processes, Storage: jetstream.FileStorage})
	if err != nil {
		return err
	}
	if cluster := stream.CachedInfo().Cluster; cluster != nil {
		b.leader = b.addresses[cluster.Leader]
	}
	if b.leader == "" {
		return errors.New("the stream has no leader")
	}
	_, err = stream.CreateOrUpdateConsumer(ctx, jetstream.ConsumerConfig{
		Durable: consumerName, AckPolicy: jetstream.AckExplicitPolicy, AckWait: compare.BrokerLease, MaxAckPending: -1,
	})
	return err
}

func (b *natsBroker) About() compare.About { return b.about }

func (b *natsBroker) Connect(ctx context.Context) (messages.Queue, error) {
	q, err := dialNATS(b.leader)
	if err != nil {
		return nil, err
	}
	if q.consumer, err = q.js.Consumer(ctx, topicName, consumerName); err != nil {
		return nil, errors.Join(err, q.Close())
	}
	return q, nil
}

func (b *natsBroker) Close() error { return b.programs.Close() }

type natsQueue struct {
	js       jetstream.JetStream
	consumer jetstream.Consumer
	handled  []jetstream.Msg // for the next call of Consume
}

func dialNATS(address string) (*natsQueue, error) {
	conn, err := nats.Connect("nats://"+address, nats.NoReconnect())
	if err != nil {
		return nil, err
	}
	js, err := jetstream.New(conn)
	if err != nil {
		conn.Close()
		return nil, err
	}
	return &natsQueue{js: js}, nil
}

func (q *natsQueue) Append(ctx context.Context, values [][]byte) (err error) {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	answers := make([]jetstream.PubAckFuture, len(values))
	for i, v := range values {
		if answers[i], err = q.js.PublishAsync(topicName, v); err != nil {
			return err
		}
	}
	for _, answer := range answers {
		select {
		case <-answer.Ok():
		case err := <-answer.Err():
			return err
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// Consume acknowledges and receives in one round trip, as Lockstep does. It waits only for the last
// acknowledgement, because the server handles them in order.
func (q *natsQueue) Consume(ctx context.Context, limit int) (values [][]byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	var confirming errgroup.Group
	for i, m := range q.handled {
		if i < len(q.handled)-1 {
			err = errors.Join(err, m.Ack())
		} else {
			confirming.Go(func() error { return m.DoubleAck(ctx) })
		}
	}
	q.handled = nil
	batch, refused := q.consumer.FetchNoWait(limit)
	if refused != nil {
		return nil, errors.Join(err, refused, confirming.Wait())
	}
	for m := range batch.Messages() {
		q.handled, values = append(q.handled, m), append(values, m.Data())
	}
	return values, errors.Join(err, batch.Error(), confirming.Wait())
}

func (q *natsQueue) Close() error {
	q.js.CleanupPublisher()
	q.js.Conn().Close()
	return nil
}
