// The Go programs of tests/gateway/consumers.
//
//	consumers backend ADDRESS                  responds to HTTP and gRPC requests
//	consumers grpc ADDRESS POLICY ENDPOINT...  calls the service "web" with gRPC for each HTTP request to ADDRESS
//	consumers health ADDRESS [CERT KEY]        serves gRPC health checks; the service "down" is not serving
//	consumers consul OTHER_AGENT               runs Consul's client against CONSUL_HTTP_ADDR and a second agent
package main

import (
	"log"
	"os"
)

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	switch arguments := os.Args[1:]; {
	case len(arguments) == 2 && arguments[0] == "backend":
		backend(arguments[1])
	case len(arguments) > 3 && arguments[0] == "grpc":
		forward(arguments[1], arguments[2], arguments[3:])
	case len(arguments) == 2 && arguments[0] == "consul":
		consul(arguments[1])
	case (len(arguments) == 2 || len(arguments) == 4) && arguments[0] == "health":
		serveHealth(arguments[1], arguments[2:])
	default:
		log.Fatal("usage: consumers backend ADDRESS | grpc ADDRESS POLICY ENDPOINT... | health ADDRESS [CERT KEY] | consul OTHER_AGENT")
	}
}
