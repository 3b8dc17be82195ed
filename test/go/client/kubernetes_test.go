package goclient

import (
	"context"
	"fmt"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
)

// TestKubernetes makes the calls of a Kubernetes API server.
func TestKubernetes(t *testing.T) {
	client, err := kubernetes.New(config(endpoints()...))
	must(t, err)
	t.Cleanup(func() { client.Close() })
	ctx, pods := limitedContext(t), "/registry/pods/"
	empty, err := client.Kubernetes.List(ctx, pods, kubernetes.ListOptions{})
	must(t, err)

	watched, stop := context.WithCancel(clientv3.WithRequireLeader(ctx))
	defer stop()
	channel := client.Watch(watched, pods, clientv3.WithPrefix(), clientv3.WithRev(empty.Revision+1),
		clientv3.WithPrevKV(), clientv3.WithProgressNotify())
	go func() {
		for watched.Err() == nil {
			if err := client.RequestProgress(watched); err != nil && watched.Err() == nil {
				t.Error(err)
			}
			time.Sleep(100 * time.Millisecond)
		}
	}()
	// next waits for the events of a revision, then for a progress report that it is complete.
	next := func(revision int64, expected string) {
		t.Helper()
		seen := ""
		for isComplete := false; !isComplete; {
			response := receive(t, "events or progress", channel)
			must(t, response.Err())
			seen += changes(response)
			isComplete = response.IsProgressNotify() && response.Header.Revision >= revision
		}
		equal(t, "events", seen, expected)
	}

	var revisions [5]int64
	for i := range revisions {
		key := fmt.Sprintf("%s%d", pods, i)
		put, err := client.Kubernetes.OptimisticPut(ctx, key, []byte("created"), 0, kubernetes.PutOptions{})
		must(t, err)
		equal(t, "create", put.Succeeded, true)
		revisions[i] = put.Revision
		next(put.Revision, fmt.Sprintf("%s=created@%d", key, put.Revision))
	}

	key := pods + "0"
	stale, err := client.Kubernetes.OptimisticPut(ctx, key, []byte("x"), 0, kubernetes.PutOptions{GetOnFailure: true})
	must(t, err)
	equal(t, "stale put", stale.Succeeded, false)
	equal(t, "the current revision", stale.KV.ModRevision, revisions[0])
	put, err := client.Kubernetes.OptimisticPut(ctx, key, []byte("updated"), revisions[0], kubernetes.PutOptions{})
	must(t, err)
	next(put.Revision, fmt.Sprintf("%s=updated@%d was created", key, put.Revision))
	get, err := client.Kubernetes.Get(ctx, key, kubernetes.GetOptions{Revision: revisions[0]})
	must(t, err)
	equal(t, "the old value", string(get.KV.Value), "created")

	listed, options := "", kubernetes.ListOptions{Limit: 2}
	for {
		page, err := client.Kubernetes.List(ctx, pods, options)
		must(t, err)
		for _, kv := range page.Kvs {
			listed += string(kv.Key[len(pods):]) + string(kv.Value[:1])
			options.Continue = string(kv.Key) + "\x00"
		}
		if options.Revision == 0 {
			options.Revision = page.Revision
			_, err = client.Kubernetes.OptimisticDelete(ctx, pods+"4", revisions[4], kubernetes.DeleteOptions{})
			must(t, err)
		}
		if page.Count <= int64(len(page.Kvs)) {
			break
		}
	}
	equal(t, "pages of one revision", listed, "0u1c2c3c4c")
	next(put.Revision+1, fmt.Sprintf("-%s4@%d was created", pods, put.Revision+1))
	count, err := client.Kubernetes.Count(ctx, pods, kubernetes.CountOptions{})
	must(t, err)
	equal(t, "count", count, 4)
	deleted, err := client.Kubernetes.OptimisticDelete(ctx, key, revisions[0], kubernetes.DeleteOptions{GetOnFailure: true})
	must(t, err)
	equal(t, "stale delete", deleted.Succeeded, false)
	equal(t, "what it found", string(deleted.KV.Value), "updated")

	// API servers agree on one of them that compacts.
	compactions := func(version int64) *clientv3.TxnResponse {
		response, err := client.Txn(ctx).If(clientv3.Compare(clientv3.Version("compact_rev_key"), "=", version)).
			Then(clientv3.OpPut("compact_rev_key", fmt.Sprint(put.Revision))).
			Else(clientv3.OpGet("compact_rev_key")).Commit()
		must(t, err)
		return response
	}
	equal(t, "the first", compactions(0).Succeeded, true)
	equal(t, "the second", compactions(0).Responses[0].GetResponseRange().Kvs[0].Version, 1)
	_, err = client.Compact(ctx, put.Revision)
	must(t, err)

	lease, err := client.Grant(ctx, 70)
	must(t, err)
	_, err = client.Put(ctx, "/registry/masterleases/127.0.0.1", "", clientv3.WithLease(lease.ID))
	must(t, err)
	status, err := client.Status(ctx, endpoints()[0])
	must(t, err)
	if status.Version < "3.5.13" || status.DbSize == 0 {
		t.Fatalf("%v", status)
	}
}
