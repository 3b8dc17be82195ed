// The validator searches for an order of the requests, which takes exponential time after many faults or on a busy
// machine. These functions shorten the search. They only take orders away, so they cannot make a wrong history valid.
package main

import (
	"maps"
	"math"
	"slices"

	"github.com/anishathalye/porcupine"
	"go.etcd.io/etcd/tests/v3/robustness/report"
)

// The validator itself drops a lost write only if no other request looks the same.
func dropLost(reports []report.ClientReport, made outcomes) {
	for i, r := range reports {
		reports[i].KeyValue = slices.DeleteFunc(r.KeyValue, func(op porcupine.Operation) bool {
			return callOf(op).isUnansweredWrite() && made[op.ClientId] == 0
		})
	}
}

// The search tries the oldest call first. A request cannot take effect before one with a lower revision, so its call
// is moved behind that one's. A compaction can only make reads fail, so it is called as late as possible.
func delayCalls(reports []report.ClientReport, made outcomes) {
	byRevision := map[int64][]*porcupine.Operation{}
	for _, r := range reports {
		for i := range r.KeyValue {
			op := &r.KeyValue[i]
			switch c := callOf(*op); {
			case c.isUnansweredWrite():
				op.Return = math.MaxInt64
				byRevision[made[c.ClientId]] = append(byRevision[made[c.ClientId]], op)
			case c.response.Compact != nil:
				op.Call = op.Return - 1
			case c.response.Revision > 0:
				byRevision[c.response.Revision] = append(byRevision[c.response.Revision], op)
			}
		}
	}
	var latestCall int64
	for _, number := range slices.Sorted(maps.Keys(byRevision)) {
		earliest := latestCall + 1
		for _, op := range byRevision[number] {
			// Otherwise the history is wrong, which is for the validator to say.
			if earliest < op.Return {
				op.Call = max(op.Call, earliest)
			}
			latestCall = max(latestCall, op.Call)
		}
	}
}
