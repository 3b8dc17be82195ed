package goclient

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// Longer than the cluster is ever without a leader here.
const sessionSeconds = 30

// TestFailover uses every feature while the leader is killed and restarted three times.
func TestFailover(t *testing.T) {
	var isOver atomic.Bool
	// Without a leader, a new watch that requires one is refused, so the kills wait until all are open.
	opened := make(chan struct{})
	watches := func(t *testing.T, isOver *atomic.Bool) {
		onOpened := sync.OnceFunc(func() { close(opened) })
		defer onOpened()
		watchesThroughout(t, isOver, onOpened)
	}
	uses := map[string]func(*testing.T, *atomic.Bool){
		"watches": watches, "lease": leaseThroughout, "mutex": mutexThroughout,
		"election": electionThroughout, "transfers": transfersThroughout,
	}
	for name, use := range uses {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			use(t, &isOver)
		})
	}
	t.Run("kills", func(t *testing.T) {
		t.Parallel()
		defer isOver.Store(true)
		<-opened
		for range 3 {
			time.Sleep(time.Second)
			leader := order(t, "leader")
			order(t, "kill %s", leader)
			time.Sleep(2 * time.Second)
			order(t, "start %s", leader)
		}
	})
}

// persist repeats a call that fails because the leader is gone.
func persist(t *testing.T, ctx context.Context, call func() error) {
	t.Helper()
	for {
		err := call()
		if err == nil {
			return
		}
		if ctx.Err() != nil {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func watchesThroughout(t *testing.T, isOver *atomic.Bool, onOpened func()) {
	const watches = 300
	client, ctx := connect(t), limitedContext(t)
	var watchers sync.WaitGroup
	for range watches {
		channel := client.Watch(clientv3.WithRequireLeader(ctx), "throughout", clientv3.WithRev(1))
		watchers.Go(func() {
			version, isLast := int64(0), false
			for response := range channel {
				if response.Err() != nil {
					t.Errorf("after version %d: %v", version, response.Err())
				}
				for _, event := range response.Events {
					version++
					if event.Kv.Version != version {
						t.Errorf("version %d instead of %d", event.Kv.Version, version)
					}
					isLast = string(event.Kv.Value) == "last"
				}
				if isLast {
					return
				}
			}
			t.Errorf("the watch has ended after version %d", version)
		})
	}
	onOpened()
	put := func(value string) {
		persist(t, ctx, func() error {
			_, err := client.Put(ctx, "throughout", value)
			return err
		})
	}
	for i := 0; !isOver.Load(); i++ {
		put(fmt.Sprint(i))
	}
	put("last")
	watchers.Wait()
}

func leaseThroughout(t *testing.T, isOver *atomic.Bool) {
	client, ctx := connect(t), limitedContext(t)
	kept := session(t, client, concurrency.WithTTL(sessionSeconds))
	_, err := client.Put(ctx, "kept", "", clientv3.WithLease(kept.Lease()))
	must(t, err)
	for !isOver.Load() {
		persist(t, ctx, func() error {
			_, err := client.KeepAliveOnce(ctx, kept.Lease())
			return err
		})
		// Nobody keeps this one.
		persist(t, ctx, func() error {
			lease, err := client.Grant(ctx, 2)
			if err == nil {
				_, err = client.Put(ctx, fmt.Sprintf("left/%d", lease.ID), "", clientv3.WithLease(lease.ID))
			}
			return err
		})
		time.Sleep(100 * time.Millisecond)
	}
	select {
	case <-kept.Done():
		t.Fatal("the session has ended")
	default:
	}
	count := func(prefix string) (count int64) {
		persist(t, ctx, func() error {
			keys, err := client.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
			if err == nil {
				count = keys.Count
			}
			return err
		})
		return count
	}
	for count("left/") > 0 {
		time.Sleep(100 * time.Millisecond)
	}
	equal(t, "keys of the session", count("kept"), 1)
}

// exclusive lets several sessions take turns and checks that never two have theirs at once.
func exclusive(
	t *testing.T, isOver *atomic.Bool, join func(*concurrency.Session) (enter, leave func(context.Context) error),
) {
	client, ctx := connect(t), limitedContext(t)
	var inside, turns atomic.Int64
	var workers sync.WaitGroup
	for range 4 {
		session := session(t, client, concurrency.WithTTL(sessionSeconds))
		enter, leave := join(session)
		workers.Go(func() {
			// A call that failed may have left a key, for which others would wait.
			defer session.Close()
			for !isOver.Load() && ctx.Err() == nil {
				if enter(ctx) != nil {
					continue
				}
				if inside.Add(1) != 1 {
					t.Error("two at once")
				}
				turns.Add(1)
				time.Sleep(time.Millisecond)
				inside.Add(-1)
				for leave(ctx) != nil && ctx.Err() == nil {
					time.Sleep(20 * time.Millisecond)
				}
			}
		})
	}
	workers.Wait()
	if turns.Load() < 20 {
		t.Fatalf("only %d turns", turns.Load())
	}
}

func mutexThroughout(t *testing.T, isOver *atomic.Bool) {
	exclusive(t, isOver, func(session *concurrency.Session) (enter, leave func(context.Context) error) {
		mutex := concurrency.NewMutex(session, "mutex-throughout")
		return mutex.Lock, mutex.Unlock
	})
}

func electionThroughout(t *testing.T, isOver *atomic.Bool) {
	exclusive(t, isOver, func(session *concurrency.Session) (enter, leave func(context.Context) error) {
		election := concurrency.NewElection(session, "election-throughout")
		return func(ctx context.Context) error { return election.Campaign(ctx, "me") }, election.Resign
	})
}

func transfersThroughout(t *testing.T, isOver *atomic.Bool) {
	client, ctx := connect(t), limitedContext(t)
	openAccounts(t, ctx, client)
	done := 0
	for i := 0; !isOver.Load(); i++ {
		// An error is no loss: the transfer was either made or not.
		if transfer(ctx, client, i, concurrency.SerializableSnapshot) == nil {
			done++
		}
	}
	if done < 20 {
		t.Fatalf("only %d transfers", done)
	}
	persist(t, ctx, func() error {
		_, err := client.Get(ctx, account(0))
		return err
	})
	sumIsKept(t, ctx, client)
}
