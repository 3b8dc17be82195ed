package goclient

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func session(t *testing.T, client *clientv3.Client, options ...concurrency.SessionOption) *concurrency.Session {
	t.Helper()
	session, err := concurrency.NewSession(client, options...)
	must(t, err)
	t.Cleanup(func() { session.Close() })
	return session
}

func TestMutex(t *testing.T) {
	client, ctx := connect(t), limitedContext(t)
	one, two := session(t, client), session(t, client)
	first, second := concurrency.NewMutex(one, "mutex"), concurrency.NewMutex(two, "mutex")
	must(t, first.Lock(ctx))
	must(t, first.Lock(ctx))
	equal(t, "a second lock", second.TryLock(ctx), concurrency.ErrLocked)
	short, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	if err := second.Lock(short); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatal(err)
	}
	owned, err := client.Txn(ctx).If(first.IsOwner()).Then(clientv3.OpPut("fenced", "")).Commit()
	must(t, err)
	equal(t, "owner", owned.Succeeded, true)

	locked := make(chan error)
	go func() { locked <- second.Lock(ctx) }()
	for count := int64(0); count < 2; {
		waiting, err := client.Get(ctx, "mutex/", clientv3.WithPrefix(), clientv3.WithCountOnly())
		must(t, err)
		count = waiting.Count
	}
	must(t, first.Unlock(ctx))
	must(t, receive(t, "the lock", locked))
	equal(t, "a second unlock", first.Unlock(ctx), concurrency.ErrLockReleased)

	// The end of a session passes the lock on.
	go func() { locked <- first.Lock(ctx) }()
	must(t, two.Close())
	must(t, receive(t, "the lock", locked))
}

func TestElection(t *testing.T) {
	client, ctx := connect(t), limitedContext(t)
	first := concurrency.NewElection(session(t, client), "election")
	second := concurrency.NewElection(session(t, client), "election")
	_, err := first.Leader(ctx)
	equal(t, "leader", err, concurrency.ErrElectionNoLeader)
	equal(t, "proclaim", first.Proclaim(ctx, "x"), concurrency.ErrElectionNotLeader)
	observed := second.Observe(ctx)
	leads := func(expected string) {
		t.Helper()
		equal(t, "leader", string(receive(t, "a leader", observed).Kvs[0].Value), expected)
	}
	must(t, first.Campaign(ctx, "first"))
	leads("first")
	must(t, first.Proclaim(ctx, "first again"))
	leads("first again")
	elected := make(chan error)
	go func() { elected <- second.Campaign(ctx, "second") }()
	for count := int64(0); count < 2; {
		candidates, err := client.Get(ctx, "election/", clientv3.WithPrefix(), clientv3.WithCountOnly())
		must(t, err)
		count = candidates.Count
	}
	must(t, first.Resign(ctx))
	must(t, receive(t, "the election", elected))
	leads("second")
	leader, err := first.Leader(ctx)
	must(t, err)
	equal(t, "leader", string(leader.Kvs[0].Value), "second")
}

const accounts, balance = 5, 100

func account(i int) string { return fmt.Sprintf("account/%d", i%accounts) }

func openAccounts(t *testing.T, ctx context.Context, client *clientv3.Client) {
	t.Helper()
	for i := range accounts {
		_, err := client.Put(ctx, account(i), fmt.Sprint(balance))
		must(t, err)
	}
}

// transfer moves money between two accounts.
func transfer(ctx context.Context, client *clientv3.Client, i int, level concurrency.Isolation) error {
	from, to := account(i), account(i+1+i%(accounts-1))
	_, err := concurrency.NewSTM(client, func(stm concurrency.STM) error {
		rich, err := strconv.Atoi(stm.Get(from))
		if err != nil {
			return err
		}
		poor, err := strconv.Atoi(stm.Get(to))
		if err != nil {
			return err
		}
		amount := i % (rich + 1)
		stm.Put(from, fmt.Sprint(rich-amount))
		stm.Put(to, fmt.Sprint(poor+amount))
		return nil
	}, concurrency.WithIsolation(level), concurrency.WithAbortContext(ctx), concurrency.WithPrefetch(from, to))
	return err
}

func sumIsKept(t *testing.T, ctx context.Context, client *clientv3.Client) {
	t.Helper()
	all, err := client.Get(ctx, "account/", clientv3.WithPrefix())
	must(t, err)
	sum := 0
	for _, kv := range all.Kvs {
		value, err := strconv.Atoi(string(kv.Value))
		must(t, err)
		sum += value
	}
	equal(t, "sum", sum, accounts*balance)
}

func TestTransfers(t *testing.T) {
	client, ctx := connect(t), limitedContext(t)
	openAccounts(t, ctx, client)
	levels := []concurrency.Isolation{concurrency.SerializableSnapshot, concurrency.Serializable, concurrency.RepeatableReads}
	var workers sync.WaitGroup
	for worker := range 6 {
		workers.Go(func() {
			for i := range 30 {
				if err := transfer(ctx, client, worker+i, levels[worker%len(levels)]); err != nil {
					t.Error(err)
				}
			}
		})
	}
	workers.Wait()
	sumIsKept(t, ctx, client)
}
