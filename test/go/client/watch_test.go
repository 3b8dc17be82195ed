package goclient

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// changes shows events as text: `k=v@3` was put at revision 3, `-k@4` was deleted.
func changes(response clientv3.WatchResponse) string {
	shown := []string{}
	for _, event := range response.Events {
		text := fmt.Sprintf("%s=%s@%d", event.Kv.Key, event.Kv.Value, event.Kv.ModRevision)
		if event.Type == clientv3.EventTypeDelete {
			text = fmt.Sprintf("-%s@%d", event.Kv.Key, event.Kv.ModRevision)
		}
		if event.PrevKv != nil {
			text += fmt.Sprintf(" was %s", event.PrevKv.Value)
		}
		shown = append(shown, text)
	}
	return strings.Join(shown, ", ")
}

func TestManyWatchesOnOneClient(t *testing.T) {
	const watches, keys, puts = 2000, 50, 200
	client, ctx := connect(t), limitedContext(t)
	channels := make([]clientv3.WatchChan, watches)
	for i := range channels {
		channels[i] = client.Watch(ctx, fmt.Sprintf("many/%d", i%keys), clientv3.WithCreatedNotify())
	}
	for _, channel := range channels {
		equal(t, "created", receive(t, "created", channel).Created, true)
	}
	for i := range puts {
		_, err := client.Put(ctx, fmt.Sprintf("many/%d", i%keys), fmt.Sprint(i))
		must(t, err)
	}
	for i, channel := range channels {
		for expected := i % keys; expected < puts; {
			for _, event := range receive(t, "a put", channel).Events {
				equal(t, "value", string(event.Kv.Value), fmt.Sprint(expected))
				expected += keys
			}
		}
	}
}

func TestWatchOptions(t *testing.T) {
	client, ctx := connect(t), limitedContext(t)
	put, err := client.Put(ctx, "options/a", "1")
	must(t, err)
	first := put.Header.Revision
	_, err = client.Txn(ctx).Then(clientv3.OpPut("options/a", "2"), clientv3.OpPut("options/b", "1")).Commit()
	must(t, err)
	_, err = client.Delete(ctx, "options/", clientv3.WithPrefix())
	must(t, err)

	expect := func(expected string, options ...clientv3.OpOption) {
		t.Helper()
		channel := client.Watch(ctx, "options/", append(options, clientv3.WithPrefix(), clientv3.WithRev(first))...)
		seen := []string{}
		for strings.Join(seen, ", ") != expected {
			seen = append(seen, changes(receive(t, "events", channel)))
			if len(strings.Join(seen, ", ")) > len(expected) {
				t.Fatalf("%v instead of %s", seen, expected)
			}
		}
	}
	puts := fmt.Sprintf("options/a=1@%d, options/a=2@%d, options/b=1@%d", first, first+1, first+1)
	deletes := fmt.Sprintf("-options/a@%d, -options/b@%d", first+2, first+2)
	expect(puts + ", " + deletes)
	expect(puts, clientv3.WithFilterDelete())
	expect(deletes, clientv3.WithFilterPut())
	expect(fmt.Sprintf("-options/a@%d was 2, -options/b@%d was 1", first+2, first+2),
		clientv3.WithFilterPut(), clientv3.WithPrevKV())
}

func TestWatchOfACompactedRevision(t *testing.T) {
	// Another member may hear of the compaction later.
	client, ctx := connect(t, endpoints()[0]), limitedContext(t)
	var last int64
	for i := range 5 {
		put, err := client.Put(ctx, "compacted", fmt.Sprint(i))
		must(t, err)
		last = put.Header.Revision
	}
	_, err := client.Compact(ctx, last-1)
	must(t, err)
	old := client.Watch(ctx, "compacted", clientv3.WithRev(last-3))
	response := receive(t, "the end", old)
	equal(t, "canceled", response.Canceled, true)
	equal(t, "compact revision", response.CompactRevision, last-1)
	equal(t, "error", response.Err(), rpctypes.ErrCompacted)
	closed(t, "the watch", old)
	oldest := client.Watch(ctx, "compacted", clientv3.WithRev(last-1))
	equal(t, "events", changes(receive(t, "events", oldest)), fmt.Sprintf("compacted=3@%d, compacted=4@%d", last-1, last))
}

func TestProgress(t *testing.T) {
	client, ctx := connect(t), limitedContext(t)
	channel := client.Watch(ctx, "progress", clientv3.WithProgressNotify(), clientv3.WithCreatedNotify())
	receive(t, "created", channel)
	put, err := client.Put(ctx, "elsewhere", "")
	must(t, err)
	for revision := int64(0); revision < put.Header.Revision; {
		must(t, client.RequestProgress(ctx))
		response := receive(t, "progress", channel)
		equal(t, "is progress", response.IsProgressNotify(), true)
		revision = response.Header.Revision
	}
}

func TestWatchThatRequiresALeader(t *testing.T) {
	client := connect(t, endpoints()[0])
	ctx := clientv3.WithRequireLeader(limitedContext(t))
	channel := client.Watch(ctx, "required", clientv3.WithCreatedNotify())
	receive(t, "created", channel)
	_, err := client.Put(ctx, "required", "1")
	must(t, err)
	equal(t, "events", len(receive(t, "events", channel).Events), 1)
	for _, member := range []int{1, 2} {
		order(t, "kill %d", member)
	}
	response := receive(t, "the end", channel)
	for _, member := range []int{1, 2} {
		order(t, "start %d", member)
	}
	if !errors.Is(response.Err(), rpctypes.ErrNoLeader) {
		t.Fatalf("%v instead of %v", response.Err(), rpctypes.ErrNoLeader)
	}
	closed(t, "the watch", channel)
}

func TestFragments(t *testing.T) {
	const keys = 40
	client, ctx := connect(t), limitedContext(t)
	value := strings.Repeat("v", 100_000)
	var first int64
	for i := range keys {
		put, err := client.Put(ctx, fmt.Sprintf("fragments/%02d", i), value)
		must(t, err)
		if i == 0 {
			first = put.Header.Revision
		}
	}
	for _, options := range [][]clientv3.OpOption{{}, {clientv3.WithFragment()}} {
		options = append(options, clientv3.WithPrefix(), clientv3.WithRev(first))
		channel := client.Watch(ctx, "fragments/", options...)
		for seen := 0; seen < keys; {
			for _, event := range receive(t, "events", channel).Events {
				equal(t, "key", string(event.Kv.Key), fmt.Sprintf("fragments/%02d", seen))
				equal(t, "length", len(event.Kv.Value), len(value))
				seen++
			}
		}
	}
}
