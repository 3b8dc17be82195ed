package goclient

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func TestLeases(t *testing.T) {
	client, ctx := connect(t), limitedContext(t)
	lease, err := client.Grant(ctx, 600)
	must(t, err)
	equal(t, "ttl", lease.TTL, 600)
	for i := range 3 {
		_, err = client.Put(ctx, fmt.Sprintf("leased/%d", i), "", clientv3.WithLease(lease.ID))
		must(t, err)
	}
	left, err := client.TimeToLive(ctx, lease.ID, clientv3.WithAttachedKeys())
	must(t, err)
	equal(t, "granted", left.GrantedTTL, 600)
	slices.SortFunc(left.Keys, bytes.Compare)
	equal(t, "keys", fmt.Sprintf("%s", left.Keys), "[leased/0 leased/1 leased/2]")
	if left.TTL < 500 || left.TTL > 600 {
		t.Fatalf("%d seconds left", left.TTL)
	}
	renewed, err := client.KeepAliveOnce(ctx, lease.ID)
	must(t, err)
	equal(t, "renewed", renewed.TTL, 600)
	all, err := client.Leases(ctx)
	must(t, err)
	isListed := false
	for _, each := range all.Leases {
		isListed = isListed || each.ID == lease.ID
	}
	equal(t, "listed", isListed, true)

	channel, err := client.KeepAlive(ctx, lease.ID)
	must(t, err)
	equal(t, "kept alive", receive(t, "a renewal", channel).TTL, 600)
	_, err = client.Revoke(ctx, lease.ID)
	must(t, err)
	left, err = client.TimeToLive(ctx, lease.ID)
	must(t, err)
	equal(t, "time left of a revoked lease", left.TTL, -1)
	keys, err := client.Get(ctx, "leased/", clientv3.WithPrefix(), clientv3.WithCountOnly())
	must(t, err)
	equal(t, "keys of a revoked lease", keys.Count, 0)
}

func TestLeaseErrors(t *testing.T) {
	client, ctx := connect(t), limitedContext(t)
	_, err := client.Revoke(ctx, 12345)
	equal(t, "revoke", err, rpctypes.ErrLeaseNotFound)
	_, err = client.KeepAliveOnce(ctx, 12345)
	equal(t, "keep alive once", err, rpctypes.ErrLeaseNotFound)
	_, err = client.Put(ctx, "k", "v", clientv3.WithLease(12345))
	equal(t, "put", err, rpctypes.ErrLeaseNotFound)
	_, err = client.Grant(ctx, 9_000_000_001)
	equal(t, "grant", err, rpctypes.ErrLeaseTTLTooLarge)
	channel, err := client.KeepAlive(ctx, 12345)
	must(t, err)
	closed(t, "keep alive", channel)
}

func TestExpiredLeaseDeletesItsKeys(t *testing.T) {
	client, ctx := connect(t), limitedContext(t)
	lease, err := client.Grant(ctx, 2)
	must(t, err)
	_, err = client.Txn(ctx).Then(
		clientv3.OpPut("expires/b", "", clientv3.WithLease(lease.ID)),
		clientv3.OpPut("expires/a", "", clientv3.WithLease(lease.ID)),
		clientv3.OpPut("expires/c", "", clientv3.WithLease(lease.ID)),
	).Commit()
	must(t, err)
	// This put takes the key off the lease.
	put, err := client.Put(ctx, "expires/c", "")
	must(t, err)
	revision := put.Header.Revision + 1
	channel := client.Watch(ctx, "expires/", clientv3.WithPrefix(), clientv3.WithRev(revision))
	equal(t, "events", changes(receive(t, "the deletes", channel)),
		fmt.Sprintf("-expires/a@%d, -expires/b@%d", revision, revision))
}
