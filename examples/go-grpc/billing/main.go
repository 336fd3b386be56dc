// Billing is a gRPC service for `muster run`, which passes it an address and its settings.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"os/signal"
	"syscall"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
)

func main() {
	address := os.Getenv("MUSTER_SERVICE_ADDRESS")
	greeting := os.Getenv("GREETING") // the key /config/billing/greeting

	server := grpc.NewServer()
	registerGreeter(server, func(name string) string {
		return fmt.Sprintf("%s says: %s, %s", address, greeting, name)
	})

	// `--check grpc` asks this service. The copy is listed only while it answers SERVING.
	healthServer := health.NewServer()
	grpc_health_v1.RegisterHealthServer(server, healthServer)
	if greeting == "" {
		healthServer.SetServingStatus("", grpc_health_v1.HealthCheckResponse_NOT_SERVING)
	}

	// muster unlists the copy before it sends SIGTERM, so only running calls are left to finish.
	stopping, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	context.AfterFunc(stopping, server.GracefulStop)

	listener, err := net.Listen("tcp", address)
	if err != nil {
		log.Fatal(err)
	}
	if err := server.Serve(listener); err != nil {
		log.Fatal(err)
	}
}
