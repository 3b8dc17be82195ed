// Leases that expire. Those of etcd's traffic last for hours, and its model has no time.
package main

import (
	"context"
	"fmt"
	"time"

	"github.com/anishathalye/porcupine"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
)

const (
	shortTTL     = 2 * time.Second
	leasedPrefix = "leased/"
)

func leasedKey(lease int64) string {
	return fmt.Sprint(leasedPrefix, lease)
}

// Grants a few leases with a key each, so that they expire together, and the next ones when the keys are gone.
func abandonLeases(ctx context.Context, c *client.RecordingClient, finish <-chan struct{}) {
	const atOnce = 3
	for ; ctx.Err() == nil; time.Sleep(retryAfter) {
		areGone := false
		within(ctx, func(ctx context.Context) {
			left, err := c.Get(ctx, leasedPrefix, clientv3.WithPrefix())
			areGone = err == nil && left.Count == 0
		})
		if !areGone {
			continue
		}
		select {
		case <-finish:
			return
		default:
		}
		for range atOnce {
			within(ctx, func(ctx context.Context) {
				if lease, err := c.LeaseGrant(ctx, int64(shortTTL.Seconds())); err == nil {
					c.PutWithLease(ctx, leasedKey(int64(lease.ID)), "held", int64(lease.ID))
				}
			})
		}
	}
}

// Writes each expiry as a revocation that was called when the TTL was over, and answered when a watch saw the key go.
// So the validator refuses a lease that ends early, or in the same revision as another.
func expiries(calls []call, revisions map[int64]revision) (expired report.ClientReport) {
	stream := 0
	grants := map[string]call{}
	for _, c := range calls {
		stream = max(stream, c.ClientId)
		if c.request.Type == model.LeaseGrant {
			grants[leasedKey(c.request.LeaseGrant.LeaseID)] = c
		}
	}
	for number, seen := range revisions {
		for key, event := range seen.events {
			grant, isLeased := grants[key]
			if !isLeased || event.Type != model.DeleteOperation {
				continue
			}
			stream++
			revoke := &model.LeaseRevokeRequest{LeaseID: grant.request.LeaseGrant.LeaseID}
			answer := model.EtcdResponse{Revision: number, LeaseRevoke: &model.LeaseRevokeResponse{}}
			expired.KeyValue = append(expired.KeyValue, porcupine.Operation{
				ClientId: stream,
				Call:     grant.Call + int64(shortTTL),
				Input:    model.EtcdRequest{Type: model.LeaseRevoke, LeaseRevoke: revoke},
				Return:   int64(seen.at),
				Output:   model.MaybeEtcdResponse{EtcdResponse: answer},
			})
		}
	}
	return expired
}
