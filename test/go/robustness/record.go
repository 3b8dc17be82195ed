// Runs the clients, which record each request, answer and event.
package main

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.uber.org/zap"
	"golang.org/x/time/rate"
)

const (
	// How long the members may take for everything that follows the last fault.
	patience   = time.Minute
	retryAfter = 100 * time.Millisecond
)

// Returns when `finish` is closed and a watch at each endpoint has seen the last write.
func record(mix traffic.Traffic, endpoints []string, finish <-chan struct{}) ([]report.ClientReport, error) {
	// With etcd's 200 ms, a busy machine would leave many requests unanswered, and so unchecked.
	traffic.RequestTimeout = time.Second
	ctx, giveUp := context.WithCancelCause(context.Background())
	defer giveUp(nil)
	go func() {
		<-finish
		time.Sleep(patience)
		giveUp(errors.New("a request, a lease or a watch did not end after the last fault"))
	}()

	ids, start := identity.NewIDProvider(), time.Now()
	callers, watchers := client.NewSet(ids, start), client.NewSet(ids, start)
	if err := traffic.CheckEmptyDatabaseAtStart(ctx, zap.NewNop(), endpoints, callers); err != nil {
		return nil, err
	}
	lastRevision, watched := make(chan int64, 1), make(chan error, 1)
	go func() {
		watched <- client.CollectClusterWatchEvents(ctx, client.CollectClusterWatchEventsParam{
			Lg: zap.NewNop(), Endpoints: endpoints, MaxRevisionChan: lastRevision, ClientSet: watchers,
		})
	}()
	if err := send(ctx, mix, endpoints, callers, finish); err != nil {
		return nil, err
	}

	last, err := callers.NewClient(endpoints)
	if err != nil {
		return nil, err
	}
	put, err := last.Put(ctx, "last", "write")
	if err != nil {
		return nil, errors.Join(context.Cause(ctx), err)
	}
	lastRevision <- put.Header.Revision
	select {
	case err := <-watched:
		return slices.Concat(callers.Reports(), watchers.Reports()), err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// Runs etcd's requests and watches, and beside them compactions and leases that expire.
func send(ctx context.Context, mix traffic.Traffic, endpoints []string, clients *client.ClientSet, finish <-chan struct{}) error {
	var running sync.WaitGroup
	profile := traffic.KeyValueMedium
	limiter := rate.NewLimiter(rate.Limit(profile.MaximalQPS), profile.MemberClientCount)
	keys, objects := traffic.NewKeyStore(10, "key"), traffic.NewKubernetesStorage()
	err := traffic.SimulateKeyValueTraffic(ctx, &running, &profile, endpoints, clients, mix, traffic.RunTrafficLoopParam{
		QPSLimiter:                         limiter,
		IDs:                                clients.IdentityProvider(),
		LeaseIDStorage:                     identity.NewLeaseIDStorage(),
		NonUniqueRequestConcurrencyLimiter: traffic.NewConcurrencyLimiter(profile.MaxNonUniqueRequestConcurrency),
		KeyStore:                           keys,
		Storage:                            objects,
		Finish:                             finish,
	})
	if err != nil {
		return err
	}
	err = traffic.SimulateWatchTraffic(ctx, &running, &traffic.WatchDefault, endpoints, clients, mix, traffic.RunWatchLoopParam{
		Config: traffic.WatchDefault, QPSLimiter: limiter, KeyStore: keys, Storage: objects, Finish: finish, Logger: zap.NewNop(),
	})
	if err != nil {
		return err
	}

	holder, err := clients.NewClient(endpoints)
	if err != nil {
		return err
	}
	running.Go(func() { abandonLeases(ctx, holder, finish) })

	var compactions compactor
	var compacting sync.WaitGroup
	defer compacting.Wait()
	whileRunning, stop := context.WithCancel(ctx)
	defer stop()
	for _, endpoint := range endpoints {
		c, err := clients.NewClient([]string{endpoint})
		if err != nil {
			return err
		}
		compacting.Go(func() { compactions.follow(whileRunning, c) })
	}
	running.Wait()
	return context.Cause(ctx)
}

// Gives `requests` as much time as the traffic's own. Their errors are in the client's report.
func within(ctx context.Context, requests func(context.Context)) {
	ctx, cancel := context.WithTimeout(ctx, traffic.RequestTimeout)
	defer cancel()
	requests(ctx)
}
