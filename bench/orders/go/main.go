// Runs one workload of run.py with the Go client of etcd, ZooKeeper or Consul. It mirrors ../client.cc.
//
//	orders_go SYSTEM ENDPOINTS WORKLOAD THREADS WARM_UP_SECONDS SECONDS
//	orders_go outcomes ENDPOINTS
package main

import (
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	listedKeys        = 1000
	residentInstances = 10
	quiet             = 60 * time.Millisecond
	ttlSeconds        = 10
)

var value = strings.Repeat("v", 256)

// A system is a client of one coordination service. Every error ends the program.
type system interface {
	newSession() session
	countOrders() int64
	register(id string) (deregister func())
	// watch never returns. It reports the number of instances whenever it has read a change, addresses included.
	watch(report func(instances int))
}

// A session waits for a lock. isNew is true if the name has never been used.
type session func(name string, isNew bool) (storeOrder func(id string), unlock func())

type run struct {
	workload         string
	threads          int
	warmUp, duration time.Duration
}

func check(ok bool, failure string) {
	if !ok {
		log.Fatal(failure)
	}
}

func succeed(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](result T, err error) T {
	succeed(err)
	return result
}

func cpuMicros() float64 {
	var usage syscall.Rusage
	succeed(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e3
}

// measureRate calls step in a loop on every thread, with a new id each time.
// It returns the number of calls, warm-up included.
func (r run) measureRate(step func(thread int, id string)) int64 {
	var started, finished atomic.Int64
	var stop atomic.Bool
	var workers sync.WaitGroup
	for thread := range r.threads {
		workers.Go(func() {
			for ; !stop.Load(); finished.Add(1) {
				step(thread, strconv.FormatInt(started.Add(1), 10))
			}
		})
	}
	time.Sleep(r.warmUp)
	begin, cpu, before := time.Now(), cpuMicros(), finished.Load()
	time.Sleep(r.duration)
	count := float64(finished.Load() - before)
	check(count > 0, "no operation finished")
	fmt.Printf("{\"rate\": %f, \"cpu\": %f}\n", count/time.Since(begin).Seconds(), (cpuMicros()-cpu)/count)
	stop.Store(true)
	workers.Wait()
	return finished.Load()
}

func (r run) locks(client system) {
	hot := r.workload == "hot"
	sessions := []session{client.newSession()}
	_, isZooKeeper := client.(*zooKeeperClient) // it is faster with a session per thread
	for (hot || isZooKeeper) && len(sessions) < r.threads {
		sessions = append(sessions, client.newSession())
	}
	var holders atomic.Int32
	count := r.measureRate(func(thread int, id string) {
		name := id
		if hot {
			name = "hot"
		} else if r.workload == "reuse" {
			name = strconv.Itoa(thread)
		}
		storeOrder, unlock := sessions[thread%len(sessions)]("locks/"+name, r.workload == "order")
		check(!hot || holders.Add(1) == 1, "two threads hold the lock")
		storeOrder(id)
		if hot {
			holders.Add(-1)
		}
		unlock()
	})
	check(client.countOrders() == count, "wrong number of orders stored")
}

// discovery registers and removes one instance after another, and times each until the watcher has it.
func (r run) discovery(client, watcher system) {
	type change struct {
		instances int
		at        time.Time
	}
	changes := make(chan change, 100)
	go watcher.watch(func(instances int) { changes <- change{instances, time.Now()} })
	waitFor := func(instances int) time.Time {
		for {
			if next := <-changes; next.instances == instances {
				return next.at
			}
		}
	}
	for id := range residentInstances {
		client.register(strconv.Itoa(id))
	}
	waitFor(residentInstances)

	var ms []float64
	warm := time.Now().Add(r.warmUp)
	for id := residentInstances; time.Since(warm) < r.duration; id++ {
		measured := time.Now().After(warm)
		if measured && r.workload == "discover" {
			time.Sleep(quiet)
		}
		begin := time.Now()
		deregister := client.register(strconv.Itoa(id))
		if seen := waitFor(residentInstances + 1); measured {
			ms = append(ms, 1000*seen.Sub(begin).Seconds())
		}
		deregister()
		waitFor(residentInstances)
	}
	check(len(ms) > 0, "no operation finished")
	slices.Sort(ms)
	fmt.Printf("{\"median\": %f, \"p99\": %f}\n", ms[len(ms)/2], ms[len(ms)*99/100])
}

func main() {
	if len(os.Args) == 3 && os.Args[1] == "outcomes" {
		outcomes(os.Args[2])
		return
	}
	check(len(os.Args) == 7, "usage: orders_go SYSTEM ENDPOINTS WORKLOAD THREADS WARM_UP_SECONDS SECONDS")
	open := map[string]func(string) system{
		"etcd": openEtcd, "etcd-persistent": openEtcd, "zookeeper": openZooKeeper, "consul": openConsul}[os.Args[1]]
	check(open != nil, "unknown system")
	r := run{os.Args[3], must(strconv.Atoi(os.Args[4])),
		must(time.ParseDuration(os.Args[5] + "s")), must(time.ParseDuration(os.Args[6] + "s"))}
	client := open(os.Args[2])
	if os.Args[1] == "etcd-persistent" {
		client.(*etcdClient).persistentOrders(r)
		return
	}
	switch r.workload {
	case "order", "reuse", "hot":
		r.locks(client)
	case "discover", "churn":
		r.discovery(client, open(os.Args[2]))
	case "fused":
		client.(*etcdClient).fused(r)
	case "put", "get", "list":
		client.(*etcdClient).keys(r)
	default:
		log.Fatal("unknown workload")
	}
}
