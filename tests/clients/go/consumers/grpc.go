package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os/signal"
	"strings"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/naming/resolver"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
)

// backend fails all requests between SIGTERM and its exit. Balancers skip a closed port, which would hide a late update.
func backend(address string) {
	terminated, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	calls := grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(calls, health.NewServer())
	http.HandleFunc("/", func(response http.ResponseWriter, request *http.Request) {
		switch {
		case terminated.Err() != nil:
			http.Error(response, address+" is terminated", http.StatusGone)
		case request.ProtoMajor == 2:
			calls.ServeHTTP(response, request)
		default:
			fmt.Fprint(response, address)
		}
	})
	server := http.Server{Addr: address, Protocols: new(http.Protocols)}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	go func() { must(server.ListenAndServe()) }()
	<-terminated.Done()
	time.Sleep(500 * time.Millisecond)
}

// serveHealth uses grpc-go's own HTTP/2 server, unlike backend.
func serveHealth(address string, keyPair []string) {
	transport := insecure.NewCredentials()
	listener, err := net.Listen("tcp", address)
	must(err)
	if len(keyPair) == 2 {
		transport, err = credentials.NewServerTLSFromFile(keyPair[0], keyPair[1])
		must(err)
	}
	states := health.NewServer()
	states.SetServingStatus(strings.Repeat("long", 100), grpc_health_v1.HealthCheckResponse_SERVING)
	states.SetServingStatus("down", grpc_health_v1.HealthCheckResponse_NOT_SERVING)
	server := grpc.NewServer(grpc.Creds(transport))
	grpc_health_v1.RegisterHealthServer(server, states)
	fmt.Println("listening")
	must(server.Serve(listener))
}

// forward responds with the address of the instance that it called, as a proxy in front of backend does.
func forward(address, policy string, endpoints []string) {
	etcdClient, err := clientv3.NewFromURLs(endpoints)
	must(err)
	options := []grpc.DialOption{grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDisableRetry(),
		grpc.WithDefaultServiceConfig(`{"loadBalancingPolicy": "` + policy + `"}`)}
	builder, err := resolver.NewBuilder(etcdClient)
	must(err)
	conn, err := grpc.NewClient("etcd:////services/web", append(options, grpc.WithResolvers(builder))...)
	must(err)
	http.HandleFunc("/", func(response http.ResponseWriter, request *http.Request) {
		var called peer.Peer
		_, err := grpc_health_v1.NewHealthClient(conn).Check(request.Context(), &grpc_health_v1.HealthCheckRequest{}, grpc.Peer(&called))
		if err != nil {
			http.Error(response, err.Error(), http.StatusBadGateway)
			return
		}
		fmt.Fprint(response, called.Addr)
	})
	must(http.ListenAndServe(address, nil))
}
