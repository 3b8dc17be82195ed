// The steps of the load. Each checks that it got all objects, with their values.
package main

import (
	"context"
	cryptorand "crypto/rand"
	"fmt"
	"log"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	namespaces = 200
	// Values begin at random places in this many random bytes.
	noiseBytes = 1 << 20
)

var ctx = context.Background()

type shape struct {
	prefix                       string
	objects, valueBytes, writers int
	pageSize                     int64
	duration                     time.Duration
}

type load struct {
	shape
	client *clientv3.Client
	noise  []byte
	keys   []string
	// The revision of each key's last change; 0 before it is created.
	revisions   []int64
	firstUpdate int64
}

func newLoad(client *clientv3.Client, work shape) *load {
	l := &load{shape: work, client: client, revisions: make([]int64, work.objects)}
	l.noise = make([]byte, noiseBytes+work.valueBytes)
	cryptorand.Read(l.noise)
	for range work.objects {
		l.keys = append(l.keys, fmt.Sprintf("%sspace-%d/pod-%016x", work.prefix, rand.IntN(namespaces), rand.Uint64()))
	}
	return l
}

func (l *load) steps() map[string]func() outcome {
	return map[string]func() outcome{
		"create":        l.writeAll,
		"update":        l.updateWatched,
		"list-pages":    func() outcome { return l.repeat(l.objects, l.listInPages) },
		"list-whole":    func() outcome { return l.repeat(l.objects, l.listWhole) },
		"keys-only":     func() outcome { return l.repeat(l.objects, l.listKeys) },
		"count":         func() outcome { return l.repeat(1, l.count) },
		"watch-history": func() outcome { return l.repeat(l.objects, l.watchUpdates) },
		"beside-lists":  l.writeBesideLists,
	}
}

func (l *load) repeat(unitsEach int, read func()) (result outcome) {
	for end := time.Now().Add(l.duration); time.Now().Before(end); result.Units += unitsEach {
		read()
	}
	return result
}

// Returns the milliseconds that it took.
func (l *load) write(i int) float64 {
	key, value := l.keys[i], string(l.noise[rand.IntN(noiseBytes):][:l.valueBytes])
	start := time.Now()
	unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", l.revisions[i])
	response, err := l.client.Txn(ctx).If(unchanged).Then(clientv3.OpPut(key, value)).Else(clientv3.OpGet(key)).Commit()
	check(err)
	if !response.Succeeded {
		log.Fatalf("%s is not at revision %d", key, l.revisions[i])
	}
	l.revisions[i] = response.Header.Revision
	return time.Since(start).Seconds() * 1000
}

func (l *load) writeAll() outcome {
	times := make([]float64, l.objects)
	var taken atomic.Int64
	var writers sync.WaitGroup
	for range l.writers {
		writers.Go(func() {
			for n := int(taken.Add(1)); n <= l.objects; n = int(taken.Add(1)) {
				times[n-1] = l.write(n - 1)
			}
		})
	}
	writers.Wait()
	return outcome{Units: l.objects, Times: times}
}

func (l *load) updateWatched() outcome {
	l.firstUpdate = l.revision() + 1
	var watcher sync.WaitGroup
	watcher.Go(l.watchUpdates)
	defer watcher.Wait()
	return l.writeAll()
}

func (l *load) watchUpdates() {
	watching, cancel := context.WithCancel(ctx)
	defer cancel()
	options := []clientv3.OpOption{clientv3.WithPrefix(), clientv3.WithRev(l.firstUpdate), clientv3.WithPrevKV()}
	seen := 0
	for response := range l.client.Watch(watching, l.prefix, options...) {
		check(response.Err())
		for _, event := range response.Events {
			l.checkValues(event.Kv, event.PrevKv)
		}
		if seen += len(response.Events); seen >= l.objects {
			break
		}
	}
	l.checkCount(seen)
}

func (l *load) listInPages() {
	toEnd := clientv3.WithRange(clientv3.GetPrefixRangeEnd(l.prefix))
	from, revision, seen := l.prefix, int64(0), 0
	for {
		page := l.get(from, toEnd, clientv3.WithLimit(l.pageSize), clientv3.WithRev(revision))
		l.checkValues(page.Kvs...)
		if seen += len(page.Kvs); !page.More {
			break
		}
		if revision == 0 {
			revision = page.Header.Revision
		}
		from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
	}
	l.checkCount(seen)
}

func (l *load) listWhole() {
	kvs := l.get(l.prefix, clientv3.WithPrefix()).Kvs
	l.checkValues(kvs...)
	l.checkCount(len(kvs))
}

func (l *load) listKeys() {
	l.checkCount(len(l.get(l.prefix, clientv3.WithPrefix(), clientv3.WithKeysOnly()).Kvs))
}

func (l *load) count() {
	l.checkCount(int(l.get(l.prefix, clientv3.WithPrefix(), clientv3.WithCountOnly()).Count))
}

func (l *load) writeBesideLists() (result outcome) {
	var isOver atomic.Bool
	go func() {
		_, err := l.client.Compact(ctx, l.revision())
		check(err)
		l.repeat(l.objects, l.listWhole)
		isOver.Store(true)
	}()
	for ; !isOver.Load(); result.Units++ {
		result.Times = append(result.Times, l.write(result.Units%l.objects))
	}
	return result
}

func (l *load) revision() int64 {
	return l.get(l.prefix).Header.Revision
}

func (l *load) get(key string, options ...clientv3.OpOption) *clientv3.GetResponse {
	response, err := l.client.Get(ctx, key, options...)
	check(err)
	return response
}

func (l *load) checkValues(kvs ...*mvccpb.KeyValue) {
	for _, kv := range kvs {
		if len(kv.GetValue()) != l.valueBytes {
			log.Fatalf("a value has %d bytes instead of %d", len(kv.GetValue()), l.valueBytes)
		}
	}
}

func (l *load) checkCount(count int) {
	if count != l.objects {
		log.Fatalf("got %d objects instead of %d", count, l.objects)
	}
}
