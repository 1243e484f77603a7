package main

import (
	"context"
	"fmt"
	"sync/atomic"

	"google.golang.org/grpc/stats"
)

// traffic observes a client's connections and transactions. The client never repeats a write whose connection breaks,
// so the scenario must keep its writes away from the member that is killed.
type traffic struct {
	doomed       string       // that member's address
	connections  atomic.Int64 // open connections to it
	transactions atomic.Int64 // completed, on any member
}

type doomedTag struct{}
type transactionTag struct{}

func (t *traffic) TagConn(ctx context.Context, info *stats.ConnTagInfo) context.Context {
	return context.WithValue(ctx, doomedTag{}, info.RemoteAddr.String() == t.doomed)
}

func (t *traffic) HandleConn(ctx context.Context, event stats.ConnStats) {
	if ctx.Value(doomedTag{}) != true {
		return
	}
	switch event.(type) {
	case *stats.ConnBegin:
		t.connections.Add(1)
	case *stats.ConnEnd:
		t.connections.Add(-1)
	}
}

func (t *traffic) TagRPC(ctx context.Context, info *stats.RPCTagInfo) context.Context {
	return context.WithValue(ctx, transactionTag{}, info.FullMethodName == "/etcdserverpb.KV/Txn")
}

func (t *traffic) HandleRPC(ctx context.Context, event stats.RPCStats) {
	if end, ended := event.(*stats.End); ended && end.Error == nil && ctx.Value(transactionTag{}) == true {
		t.transactions.Add(1)
	}
}

// enqueue runs wait in the background, and returns when its transaction has completed.
func (t *traffic) enqueue(wait func() error) <-chan error {
	before := t.transactions.Load()
	done := make(chan error, 1)
	go func() { done <- wait() }()
	awaitCount("completed transactions", &t.transactions, before+1)
	return done
}

// awaitDisconnect returns when the balancer can no longer pick the killed member. A successful call does not prove that.
func (t *traffic) awaitDisconnect() {
	awaitCount("connections to the killed member", &t.connections, 0)
}

func awaitCount(what string, counter *atomic.Int64, wanted int64) {
	eventually(what, func(context.Context) error {
		if count := counter.Load(); count != wanted {
			return fmt.Errorf("%d, not %d", count, wanted)
		}
		return nil
	})
}
