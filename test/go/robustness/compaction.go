// Compactions, in place of etcd's own loop. That can compact a revision before any watch has seen it, and then the log
// cannot be derived.
package main

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"go.etcd.io/etcd/tests/v3/robustness/client"
)

const (
	maxKeptRevisions = 20
	maxPause         = time.Second
)

// Compacts one revision at a time, each higher than the last. So no answer depends on an unanswered compaction.
type compactor struct {
	busy     sync.Mutex
	revision int64
	due      time.Time
}

// Watches all keys with `c`, and now and then compacts nearly all that it has seen.
func (k *compactor) follow(ctx context.Context, c *client.RecordingClient) {
	for next := int64(2); ctx.Err() == nil; time.Sleep(retryAfter) {
		for response := range c.Watch(ctx, "", next, true, false, true) {
			next = max(next, response.CompactRevision)
			if count := len(response.Events); count > 0 {
				seen := response.Events[count-1].Kv.ModRevision
				next = seen + 1
				k.compactIfDue(ctx, c, seen-rand.Int64N(maxKeptRevisions))
			}
		}
	}
}

func (k *compactor) compactIfDue(ctx context.Context, c *client.RecordingClient, revision int64) {
	if !k.busy.TryLock() {
		return
	}
	defer k.busy.Unlock()
	if revision > k.revision && time.Now().After(k.due) {
		within(ctx, func(ctx context.Context) { c.Compact(ctx, revision) })
		k.revision, k.due = revision, time.Now().Add(rand.N(maxPause))
	}
}
