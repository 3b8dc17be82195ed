package goclient

import (
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// TestRollingRestart stops and starts both followers and then the leader under load. No call may fail, and nothing here
// repeats one.
func TestRollingRestart(t *testing.T) {
	const workersOfEach = 6
	client, ctx := connect(t), clientv3.WithRequireLeader(limitedContext(t))
	var puts atomic.Int64
	uses := map[string]func(*concurrency.Session) error{
		"put": func(*concurrency.Session) error {
			puts.Add(1)
			_, err := client.Put(ctx, "rolling/key", "")
			return err
		},
		// Unlike a plain read, the client does not repeat this one.
		"reading transaction": func(*concurrency.Session) error {
			_, err := client.Txn(ctx).Then(clientv3.OpGet("rolling/", clientv3.WithPrefix())).Commit()
			return err
		},
		"lease": func(*concurrency.Session) error {
			lease, err := client.Grant(ctx, sessionSeconds)
			if err == nil {
				_, err = client.KeepAliveOnce(ctx, lease.ID)
			}
			if err == nil {
				_, err = client.Revoke(ctx, lease.ID)
			}
			return err
		},
		"mutex": func(own *concurrency.Session) error {
			mutex := concurrency.NewMutex(own, "rolling/mutex")
			if err := mutex.Lock(ctx); err != nil {
				return err
			}
			return mutex.Unlock(ctx)
		},
	}
	events := client.Watch(ctx, "rolling/key", clientv3.WithCreatedNotify())
	receive(t, "the watch", events)

	var isOver atomic.Bool
	var workers sync.WaitGroup
	finish := func() {
		isOver.Store(true)
		workers.Wait()
	}
	defer finish()
	for name, use := range uses {
		for range workersOfEach {
			own := session(t, client, concurrency.WithTTL(sessionSeconds))
			workers.Go(func() {
				defer own.Close()
				for !isOver.Load() {
					if err := use(own); err != nil {
						t.Errorf("%s: %v", name, err)
						return
					}
					time.Sleep(time.Millisecond)
				}
			})
		}
	}
	leader, err := strconv.Atoi(order(t, "leader"))
	must(t, err)
	for _, member := range []int{leader + 1, leader + 2, leader} {
		time.Sleep(500 * time.Millisecond)
		order(t, "start %d", member%3)
	}
	finish()

	for version := int64(0); version < puts.Load() && !t.Failed(); {
		response := receive(t, fmt.Sprintf("the event after version %d", version), events)
		must(t, response.Err())
		for _, event := range response.Events {
			version++
			equal(t, "version", event.Kv.Version, version)
		}
	}
}
