package replica

import (
	"sync"
	"time"

	"lockstep/engine/topic"
	"lockstep/router/push"
)

// pushCache has the push consumers as of one log entry.
type pushCache struct {
	mu        sync.Mutex
	index     uint64
	read      time.Time
	consumers map[string]*push.Consumer
}

// PushConsumers returns the group's push consumers by the names of their tasks. The result is shared
// and may be maxAge old. If the replica can't be read, it is the last known one.
func (c *Replica) PushConsumers(maxAge time.Duration) map[string]*push.Consumer {
	if compiled := c.State.Compiled(); compiled == nil || len(compiled.Topics) == 0 {
		return nil
	}
	cache := Local[pushCache](c)
	cache.mu.Lock()
	defer cache.mu.Unlock()
	index := c.State.Position().Index
	if index == cache.index || time.Since(cache.read) < maxAge {
		return cache.consumers
	}
	if consumers, err := c.readPushConsumers(); err == nil {
		cache.index, cache.read, cache.consumers = index, time.Now(), consumers
	}
	return cache.consumers
}

func (c *Replica) readPushConsumers() (map[string]*push.Consumer, error) {
	v, err := c.State.View()
	if err != nil {
		return nil, err
	}
	defer v.Close()
	list, err := v.Topics().Pushed()
	consumers := map[string]*push.Consumer{}
	for i := range list {
		p := PushConsumer(&list[i])
		consumers[p.Task()] = p
	}
	return consumers, err
}

// PushConsumer returns the settings for a consumer's task, or nil if it has no webhook.
func PushConsumer(s *topic.ConsumerStatus) *push.Consumer {
	if s.Push == nil {
		return nil
	}
	return &push.Consumer{
		Topic: s.Topic, Name: s.Name, Target: push.Target(*s.Push), Ordered: s.Mode == topic.Ordered, Paused: s.Paused,
		Timeout: time.Duration(s.LeaseMillis) * time.Millisecond,
	}
}
