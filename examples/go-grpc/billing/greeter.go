// This file stands in for the code that protoc would generate, so that the example needs only Go:
//
//	package billing;
//	service Greeter {
//	  rpc Greet(google.protobuf.StringValue) returns (google.protobuf.StringValue);
//	}

package main

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

func registerGreeter(server *grpc.Server, greet func(name string) string) {
	handler := func(_ any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
		var name wrapperspb.StringValue
		if err := decode(&name); err != nil {
			return nil, err
		}
		return wrapperspb.String(greet(name.GetValue())), nil
	}
	server.RegisterService(&grpc.ServiceDesc{
		ServiceName: "billing.Greeter",
		Methods:     []grpc.MethodDesc{{MethodName: "Greet", Handler: handler}},
	}, nil)
}
