package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc"
)

const patience = 20 * time.Second

// eventually repeats what may fail while a leader is elected.
func eventually(what string, try func(context.Context) error) {
	end := time.Now().Add(patience)
	for {
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		err := try(ctx)
		cancel()
		if err == nil {
			return
		}
		expect(time.Now().Before(end), "%s: %v", what, err)
		time.Sleep(20 * time.Millisecond)
	}
}

func put(client *clientv3.Client, key, value string) {
	eventually("put "+key, func(ctx context.Context) error {
		_, err := client.Put(ctx, key, value)
		return err
	})
}

func scenario(endpoints []string) {
	observer := &traffic{doomed: endpoints[0]}
	client := connect(endpoints, grpc.WithStatsHandler(observer))
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 3*patience)
	defer cancel()

	keys(ctx, client)
	watching := client.Watch(ctx, "go/watched/", clientv3.WithPrefix(), clientv3.WithPrevKV())
	put(client, "go/watched/a", "before")
	told(watching, "go/watched/a", "before", "")

	session, err := concurrency.NewSession(client, concurrency.WithTTL(10))
	must(err)
	other, err := concurrency.NewSession(client, concurrency.WithTTL(10))
	must(err)
	mutex, rival := concurrency.NewMutex(session, "go/mutex"), concurrency.NewMutex(other, "go/mutex")
	must(mutex.Lock(ctx))
	expect(errors.Is(rival.TryLock(ctx), concurrency.ErrLocked), "a mutex was had twice")
	rivalHas := observer.enqueue(func() error { return rival.Lock(ctx) })

	election, successor := concurrency.NewElection(session, "go/election"), concurrency.NewElection(other, "go/election")
	must(election.Campaign(ctx, "first"))
	observed := successor.Observe(ctx)
	expect(leader(observed) == "first", "an observer saw another leader than the first")
	elected := observer.enqueue(func() error { return successor.Campaign(ctx, "second") })
	services := serve(ctx, client, session.Lease())

	fmt.Println("ready")
	event, err := bufio.NewReader(os.Stdin).ReadString('\n')
	must(err)
	if event == "killed\n" {
		observer.awaitDisconnect()
	}
	put(client, "go/probe", "")

	_, err = client.Put(ctx, "go/watched/a", "after")
	must(err)
	told(watching, "go/watched/a", "after", "before")
	select {
	case <-session.Done():
		panic("the session's lease was lost")
	case err := <-rivalHas:
		panic(fmt.Sprintf("a held mutex was had by a rival (%v)", err))
	case err := <-elected:
		panic(fmt.Sprintf("a second leader beside the first (%v)", err))
	default:
	}
	holds, err := client.Txn(ctx).If(mutex.IsOwner()).Then(clientv3.OpGet("go/mutex", clientv3.WithPrefix())).Commit()
	must(err)
	expect(holds.Succeeded, "the mutex is not its holder's any more")
	must(mutex.Unlock(ctx))
	must(<-rivalHas)
	must(election.Proclaim(ctx, "still first"))
	expect(leader(observed) == "still first", "an observer missed what was proclaimed")
	must(election.Resign(ctx))
	must(<-elected)
	expect(leader(observed) == "second", "an observer missed the change of leaders")
	services.check(ctx)
	transfers(client)
	if tlsConfig() != nil {
		_, err = client.Get(ctx, "private")
		expect(errors.Is(err, rpctypes.ErrPermissionDenied), "reading a key without permission: %v", err)
	}
	must(session.Close())
	must(other.Close())
}

func keys(ctx context.Context, client *clientv3.Client) {
	for i := range 5 {
		put(client, fmt.Sprintf("go/key/%d", i), strconv.Itoa(9-i))
	}
	sorted, err := client.Get(ctx, "go/key/", clientv3.WithPrefix(), clientv3.WithLimit(2),
		clientv3.WithSort(clientv3.SortByValue, clientv3.SortAscend))
	must(err)
	expect(sorted.Count == 5 && sorted.More && string(sorted.Kvs[0].Key) == "go/key/4", "sorted range: %v", sorted)
	changed, err := client.Txn(ctx).
		If(clientv3.Compare(clientv3.Value("go/key/0"), "=", "9"), clientv3.Compare(clientv3.CreateRevision("go/none"), "=", 0)).
		Then(clientv3.OpPut("go/key/0", "10", clientv3.WithPrevKV()), clientv3.OpDelete("go/key/1")).
		Else(clientv3.OpGet("go/key/0")).Commit()
	must(err)
	expect(changed.Succeeded && string(changed.Responses[0].GetResponsePut().PrevKv.Value) == "9", "txn: %v", changed)
	past, err := client.Get(ctx, "go/key/1", clientv3.WithRev(changed.Header.Revision-1))
	must(err)
	expect(len(past.Kvs) == 1, "the past is gone")
	gone, err := client.Delete(ctx, "go/key/", clientv3.WithPrefix())
	must(err)
	expect(gone.Deleted == 4, "deleted %d keys, not 4", gone.Deleted)
	members, err := client.MemberList(ctx)
	must(err)
	for _, member := range members.Members {
		_, err = client.Status(ctx, member.ClientURLs[0])
		must(err)
	}
}

// told takes one event, which must be this one: none is lost and none comes twice.
func told(watching clientv3.WatchChan, key, value, before string) {
	select {
	case response := <-watching:
		must(response.Err())
		expect(len(response.Events) == 1, "%d events for one put", len(response.Events))
		event := response.Events[0]
		old := ""
		if event.PrevKv != nil {
			old = string(event.PrevKv.Value)
		}
		expect(string(event.Kv.Key) == key && string(event.Kv.Value) == value && old == before, "event %v", event)
	case <-time.After(patience):
		panic("no event of " + key)
	}
}

func leader(observed <-chan *clientv3.GetResponse) string {
	select {
	case response, open := <-observed:
		expect(open, "an observer was ended")
		return string(response.Kvs[0].Value)
	case <-time.After(patience):
		panic("an observer heard nothing")
	}
}

// transfers moves money between accounts, four at a time: the sum stays.
func transfers(client *clientv3.Client) {
	const accounts, each, rounds = 5, 100, 20
	account := func(i int) string { return fmt.Sprintf("go/account/%d", i%accounts) }
	for i := range accounts {
		put(client, account(i), strconv.Itoa(each))
	}
	var tellers sync.WaitGroup
	for teller := range 4 {
		tellers.Go(func() {
			for i := range rounds {
				from, to := account(teller+i), account(teller+3*i+1)
				if from == to {
					continue
				}
				move := func(stm concurrency.STM) error {
					has, _ := strconv.Atoi(stm.Get(from))
					gets, _ := strconv.Atoi(stm.Get(to))
					stm.Put(from, strconv.Itoa(has-1))
					stm.Put(to, strconv.Itoa(gets+1))
					return nil
				}
				// Its second read is of the first one's revision, and may ask a member that is not there yet.
				_, err := concurrency.NewSTM(client, move)
				for errors.Is(err, rpctypes.ErrFutureRev) {
					_, err = concurrency.NewSTM(client, move)
				}
				must(err)
			}
		})
	}
	tellers.Wait()
	found, err := client.Get(context.Background(), "go/account/", clientv3.WithPrefix())
	must(err)
	sum := 0
	for _, kv := range found.Kvs {
		has, _ := strconv.Atoi(string(kv.Value))
		sum += has
	}
	expect(sum == accounts*each, "transfers made %d of %d", sum, accounts*each)
}
