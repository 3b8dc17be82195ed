// The validator needs the requests that took effect, in their order, which etcd's tests read from etcd's log. Here
// they are derived: every revision that the watches saw must be the effect of one recorded request.
package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
)

type call struct {
	porcupine.Operation
	request  model.EtcdRequest
	response model.MaybeEtcdResponse
}

func callOf(op porcupine.Operation) call {
	return call{op, op.Input.(model.EtcdRequest), op.Output.(model.MaybeEtcdResponse)}
}

func (c call) isUnansweredWrite() bool {
	return !c.isAnswered() && !c.request.IsRead()
}

func (c call) isAnswered() bool {
	return c.response.Error == ""
}

// The oldest comes first.
func callsOf(reports []report.ClientReport) (calls []call) {
	for _, r := range reports {
		for _, op := range r.KeyValue {
			calls = append(calls, callOf(op))
		}
	}
	slices.SortFunc(calls, func(a, b call) int { return cmp.Compare(a.Call, b.Call) })
	return calls
}

// A revision as the first watch saw it. The validator compares the other watches.
type revision struct {
	events map[string]model.Event
	at     time.Duration
}

func revisionsOf(reports []report.ClientReport) map[int64]revision {
	revisions := map[int64]revision{}
	for _, r := range reports {
		for _, watch := range r.Watch {
			if watch.Request.Key != "" {
				continue
			}
			for _, response := range watch.Responses {
				for _, event := range response.Events {
					first, isKnown := revisions[event.Revision]
					if !isKnown || response.Time < first.at {
						first = revision{map[string]model.Event{}, response.Time}
						revisions[event.Revision] = first
					}
					if response.Time == first.at {
						first.events[event.Key] = event.Event
					}
				}
			}
		}
	}
	return revisions
}

// The revisions that unanswered writes have made, by their streams: such a write is the last request of its stream.
type outcomes map[int]int64

func deriveLog(calls []call, revisions map[int64]revision) ([]model.EtcdRequest, outcomes, error) {
	var log []model.EtcdRequest
	var unanswered []call
	made := outcomes{}
	var operations []porcupine.Operation
	answered := map[int64][]call{}
	for _, c := range calls {
		operations = append(operations, c.Operation)
		switch {
		case c.request.IsRead():
		case !c.isAnswered():
			unanswered = append(unanswered, c)
		case c.request.Type == model.LeaseGrant:
			log = append(log, c.request)
		default:
			answered[c.response.Revision] = append(answered[c.response.Revision], c)
		}
	}
	// Transactions come first. A revocation can have the same events as a delete, but would end a lease that may live on.
	slices.SortStableFunc(unanswered, func(a, b call) int { return cmp.Compare(b.request.Type, a.request.Type) })

	state := model.DeterministicModel(model.ModelKeys(operations)).Init().(model.EtcdState)
	for _, grant := range log {
		state, _ = state.Step(grant)
	}
	for range revisions {
		number := state.Revision + 1
		isCause := func(c call) bool {
			after, response := state.Step(c.request)
			return after.Revision == number && maps.Equal(changes(state, after), revisions[number].events) &&
				(!c.isAnswered() || model.Match(response, c.response)) &&
				c.Call < int64(revisions[number].at) && !wasReached(calls, number, c.Call)
		}
		var cause call
		if i := slices.IndexFunc(answered[number], isCause); i >= 0 {
			cause = answered[number][i]
		} else if i := slices.IndexFunc(unanswered, isCause); i >= 0 {
			cause = unanswered[i]
			made[cause.ClientId] = number
			unanswered = slices.Delete(unanswered, i, i+1)
		} else {
			return nil, nil, fmt.Errorf("no request explains revision %d with the events %v", number, revisions[number].events)
		}
		state, _ = state.Step(cause.request)
		log = append(log, cause.request)
	}
	return log, made, nil
}

// Whether an answer had shown this revision or a later one by then.
func wasReached(calls []call, number, by int64) bool {
	return slices.ContainsFunc(calls, func(c call) bool { return c.Return < by && c.response.Revision >= number })
}

func changes(before, after model.EtcdState) map[string]model.Event {
	events := map[string]model.Event{}
	for i, key := range after.Keys {
		switch value := after.KeyValues[i]; value {
		case before.KeyValues[i]:
		case nil:
			events[key] = model.Event{Type: model.DeleteOperation, Key: key}
		default:
			events[key] = model.Event{Type: model.PutOperation, Key: key, Value: value.Value}
		}
	}
	return events
}
