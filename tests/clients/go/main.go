// What programs on etcd's Go client do; the tests of the folder above start it.
//
//	client scenario                      once through everything (ENDPOINTS; ../settings.py has the rules)
//	client lock|elect URL NAME COUNT     holds a mutex or an election COUNT times; a line per hold: "token begin_ns end_ns"
//	client lock|elect ... VALUE          the same, campaigning with VALUE instead of "go"
//	client observe URL NAME              a line per leader seen, until the input ends: "token value"
//	client stamp URL                     the same line, for one hold of `etcdctl lock`, which starts it
//	client work                          holds a mutex, writes and watches (ENDPOINTS; ../stalled/stalled_test.py has the rules)
package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

// tlsConfig returns nil unless the members use TLS.
func tlsConfig() *tls.Config {
	if os.Getenv("TLS_CA") == "" {
		return nil
	}
	authority, err := os.ReadFile(os.Getenv("TLS_CA"))
	must(err)
	identity, err := tls.LoadX509KeyPair(os.Getenv("TLS_CERT"), os.Getenv("TLS_KEY"))
	must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{identity}}
}

func connect(endpoints []string, options ...grpc.DialOption) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{
		TLS:                  tlsConfig(),
		Username:             os.Getenv("AUTH_USER"),
		Password:             os.Getenv("AUTH_PASSWORD"),
		Endpoints:            endpoints,
		DialOptions:          options,
		DialTimeout:          5 * time.Second,
		DialKeepAliveTime:    3 * time.Second,
		DialKeepAliveTimeout: 3 * time.Second,
		Logger:               zap.NewNop(), // it warns of each call that it repeats
	})
	must(err)
	return client
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func expect(met bool, format string, arguments ...any) {
	if !met {
		panic(fmt.Sprintf(format, arguments...))
	}
}

func main() {
	arguments := os.Args[1:]
	switch {
	case len(arguments) == 1 && arguments[0] == "scenario":
		scenario(strings.Split(os.Getenv("ENDPOINTS"), ","))
	case len(arguments) == 1 && arguments[0] == "work":
		work(connect(strings.Split(os.Getenv("ENDPOINTS"), ",")))
	case len(arguments) == 2 && arguments[0] == "stamp":
		stamp(connect(arguments[1:2]))
	case len(arguments) == 3 && arguments[0] == "observe":
		observe(connect(arguments[1:2]), arguments[2])
	case (len(arguments) == 4 || len(arguments) == 5) && (arguments[0] == "lock" || arguments[0] == "elect"):
		count, err := strconv.Atoi(arguments[3])
		must(err)
		value := "go"
		if len(arguments) == 5 {
			value = arguments[4]
		}
		hold(connect(arguments[1:2]), arguments[0], arguments[2], value, count)
	default:
		fmt.Fprintln(os.Stderr, "usage: client scenario | work | lock|elect URL NAME COUNT [VALUE] | observe URL NAME | stamp URL")
		os.Exit(2)
	}
}
