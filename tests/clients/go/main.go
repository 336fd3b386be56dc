// Checks Go's client libraries against a running cluster. The tests one folder up start the cluster and this program.
//
// The first argument names the checks, and the others are theirs. Each check that holds prints "ok NAME", and the first
// that fails ends the program. To change what a client watches, a check runs the command `muster`.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/exec"
	"reflect"
	"time"
)

// Ends a program that hangs. It says nothing about speed.
const runTimeMax = 2 * time.Minute

var watchdog = time.AfterFunc(runTimeMax, func() { log.Fatalf("not finished after %s", runTimeMax) })

var commands = map[string]func(ctx context.Context, args []string){
	"consul":          checkConsul,
	"etcd":            checkEtcd,
	"go-kit":          checkGoKit,
	"grpc":            checkGRPC,
	"grpc-server":     serveGRPC,
	"register-go-kit": registerWithGoKit,
	"register-grpc":   registerWithGRPC,
	"register-ttl":    registerWithTTL,
	"viper":           checkViper,
}

func main() {
	log.SetFlags(0)
	commands[os.Args[1]](context.Background(), os.Args[2:])
}

func expect[T any](name string, got, want T) {
	if !reflect.DeepEqual(got, want) {
		log.Fatalf("%s: got %#v, want %#v", name, got, want)
	}
	fmt.Println("ok", name)
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// muster runs the tool as the cluster's administrator.
func muster(args ...string) {
	if output, err := exec.Command("muster", args...).CombinedOutput(); err != nil {
		log.Fatalf("muster %v: %v: %s", args, err, output)
	}
}

// register lists a permanent instance on loopback, whose id is its port.
func register(service, port string, flags ...string) {
	muster(append([]string{"register", service, "--permanent", "--host", "127.0.0.1", "--port", port, "--id", port}, flags...)...)
}
