// Shop calls the service billing again and again, through `muster ambassador --http`.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

func main() {
	ambassador := flag.String("ambassador", "127.0.0.1:9000", "address of the ambassador")
	interval := flag.Duration("interval", 500*time.Millisecond, "time between two calls")
	flag.Parse()

	// The authority names the service. The ambassador picks one of its instances for each call.
	billing, err := grpc.NewClient(*ambassador,
		grpc.WithAuthority("billing"),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		log.Fatal(err)
	}
	defer billing.Close()

	for range time.Tick(*interval) {
		if answer, err := greet(billing, "shop"); err != nil {
			fmt.Println("failed:", err)
		} else {
			fmt.Println(answer)
		}
	}
}

// greet stands in for a generated client.
func greet(billing *grpc.ClientConn, name string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	var answer wrapperspb.StringValue
	err := billing.Invoke(ctx, "/billing.Greeter/Greet", wrapperspb.String(name), &answer)
	return answer.GetValue(), err
}
