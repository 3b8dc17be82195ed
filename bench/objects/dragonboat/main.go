// A member of dragonboat with a map of counters, for `npm run bench -- objects`.
// Arguments: its id, the base port, a folder, and the numbers of log shards and of groups. For each line
// "MS IN_FLIGHT KEYS" of its input, it proposes for that long, and prints "done COMMANDS CPU_MICROSECONDS".
package main

import (
	"context"
	"encoding/gob"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/client"
	"github.com/lni/dragonboat/v4/config"
	sm "github.com/lni/dragonboat/v4/statemachine"
)

type counters struct{ totals map[string]uint64 }

func (c *counters) Update(entry sm.Entry) (sm.Result, error) {
	key := string(entry.Cmd)
	c.totals[key]++
	return sm.Result{Value: c.totals[key]}, nil
}

func (c *counters) Lookup(key any) (any, error) { return c.totals[key.(string)], nil }

func (c *counters) SaveSnapshot(to io.Writer, _ sm.ISnapshotFileCollection, _ <-chan struct{}) error {
	return gob.NewEncoder(to).Encode(c.totals)
}

func (c *counters) RecoverFromSnapshot(from io.Reader, _ []sm.SnapshotFile, _ <-chan struct{}) error {
	return gob.NewDecoder(from).Decode(&c.totals)
}

func (c *counters) Close() error { return nil }

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func argument(index int) uint64 {
	number, err := strconv.ParseUint(os.Args[index], 10, 64)
	check(err)
	return number
}

func cpuMicros() int64 {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return (usage.Utime.Nano() + usage.Stime.Nano()) / 1000
}

func load(host *dragonboat.NodeHost, length time.Duration, inFlight, keys int) int64 {
	end := time.Now().Add(length)
	ctx, cancel := context.WithDeadline(context.Background(), end.Add(10*time.Second))
	defer cancel()
	sessions := make([]*client.Session, argument(5))
	for i := range sessions {
		sessions[i] = host.GetNoOPSession(uint64(i + 1))
	}
	var done atomic.Int64
	var callers sync.WaitGroup
	for range inFlight {
		callers.Go(func() {
			for time.Now().Before(end) {
				key := rand.IntN(keys)
				_, err := host.SyncPropose(ctx, sessions[key%len(sessions)], []byte(strconv.Itoa(key)))
				if dragonboat.IsTempError(err) {
					// Such as a timeout during an election. It lowers the rate of this round, and the run goes on.
					time.Sleep(time.Millisecond)
					continue
				}
				check(err)
				done.Add(1)
			}
		})
	}
	callers.Wait()
	return done.Load()
}

func main() {
	id := argument(1)
	members := map[uint64]string{}
	for each := uint64(1); each <= 3; each++ {
		members[each] = fmt.Sprintf("127.0.0.1:%d", argument(2)+each)
	}
	expert := config.GetDefaultExpertConfig()
	expert.LogDB.Shards = argument(4)
	host, err := dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir: os.Args[3], RTTMillisecond: 50, RaftAddress: members[id], Expert: expert,
	})
	check(err)
	create := func(uint64, uint64) sm.IStateMachine { return &counters{map[string]uint64{}} }
	for shard := uint64(1); shard <= argument(5); shard++ {
		check(host.StartReplica(members, false, create, config.Config{
			ShardID: shard, ReplicaID: id, ElectionRTT: 10, HeartbeatRTT: 1, CheckQuorum: true,
		}))
	}
	for shard := uint64(1); shard <= argument(5); shard++ {
		for hasLeader := false; !hasLeader; time.Sleep(50 * time.Millisecond) {
			_, _, hasLeader, err = host.GetLeaderID(shard)
			check(err)
		}
	}
	fmt.Println("ready")
	for {
		var ms, inFlight, keys int
		_, err := fmt.Scanln(&ms, &inFlight, &keys)
		check(err)
		before := cpuMicros()
		done := load(host, time.Duration(ms)*time.Millisecond, inFlight, keys)
		fmt.Println("done", done, cpuMicros()-before)
	}
}
