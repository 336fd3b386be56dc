// Runs gRPC's interoperability tests through the ambassador, and provides their server.

package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/signal"
	"syscall"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/interop"
	testpb "google.golang.org/grpc/interop/grpc_testing"
)

// The argument is the ambassador's address. A test that fails ends the program.
func checkGRPC(ctx context.Context, args []string) {
	connection := must(grpc.NewClient(args[0], grpc.WithTransportCredentials(insecure.NewCredentials())))
	defer connection.Close()
	client := testpb.NewTestServiceClient(connection)
	for _, test := range []struct {
		name string
		run  func(context.Context, testpb.TestServiceClient, ...grpc.CallOption)
	}{
		{"empty_unary", interop.DoEmptyUnaryCall},
		{"large_unary", interop.DoLargeUnaryCall},
		{"client_streaming", interop.DoClientStreaming},
		{"server_streaming", interop.DoServerStreaming},
		{"ping_pong", interop.DoPingPong},
		{"empty_stream", interop.DoEmptyStream},
		{"custom_metadata", interop.DoCustomMetadata},
		{"status_code_and_message", interop.DoStatusCodeAndMessage},
		{"special_status_message", interop.DoSpecialStatusMessage},
		{"timeout_on_sleeping_server", interop.DoTimeoutOnSleepingServer},
		{"cancel_after_begin", interop.DoCancelAfterBegin},
		{"cancel_after_first_response", interop.DoCancelAfterFirstResponse},
	} {
		test.run(ctx, client)
		fmt.Println("ok", test.name)
	}
	interop.DoUnimplementedMethod(ctx, connection)
	fmt.Println("ok unimplemented_method")
}

// The arguments are two addresses, of which only the first has the health service. SIGUSR1 makes it say NOT_SERVING.
func serveGRPC(_ context.Context, args []string) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1)

	server := grpc.NewServer()
	testpb.RegisterTestServiceServer(server, interop.NewTestServer())
	healthServer := health.NewServer()
	healthServer.SetServingStatus(testpb.TestService_ServiceDesc.ServiceName, healthpb.HealthCheckResponse_SERVING)
	healthpb.RegisterHealthServer(server, healthServer)
	go server.Serve(must(net.Listen("tcp", args[0])))
	go grpc.NewServer().Serve(must(net.Listen("tcp", args[1])))
	fmt.Println("listening")

	for range signals {
		healthServer.Shutdown()
	}
}
