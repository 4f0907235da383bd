package sqsdtest

import (
	"bytes"
	"context"
	"reflect"
	"time"

	awslambda "github.com/aws/aws-lambda-go/lambda"
	"github.com/aws/aws-lambda-go/lambdacontext"

	"sqsd/cmd/sqsd/internal/lambda"
)

// InvokeOption sets a property of the trigger in [Server.Invoke].
type InvokeOption func(*trigger)

type trigger struct {
	batchSize       int
	reportsFailures *bool
}

// BatchSize limits a batch to n messages, from 1 to 10. The default is 10.
func BatchSize(n int) InvokeOption { return func(t *trigger) { t.batchSize = n } }

// ReportBatchItemFailures says whether partial batch responses count. By default they do if the handler returns one.
func ReportBatchItemFailures(on bool) InvokeOption {
	return func(t *trigger) { t.reportsFailures = &on }
}

// Invoke passes one batch from a queue to a Lambda handler, deletes the messages that Lambda would delete, and returns the size of the
// batch. If no message is available, it returns 0 without calling the handler. handler is anything that lambda.Start accepts.
//
// An error from the handler is logged, and does not fail the test: the batch returns when its visibility timeout expires.
func (s *Server) Invoke(queue string, handler any, options ...InvokeOption) int {
	s.t.Helper()
	if _, ok := handler.(awslambda.Handler); !ok && reflect.ValueOf(handler).Kind() != reflect.Func {
		s.t.Fatalf("sqsdtest: the handler must be a function or a lambda.Handler, not %T", handler)
	}

	t := trigger{batchSize: lambda.MaxBatchSize}
	for _, change := range options {
		change(&t)
	}

	v, err := s.queues.Invoke(context.Background(), queue, t.batchSize)
	s.must(err)
	if v == nil {
		return 0
	}

	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(v.Context.TimeoutSeconds)*time.Second)
	defer cancel()
	ctx = lambdacontext.NewContext(ctx, &lambdacontext.LambdaContext{
		AwsRequestID: v.Context.RequestID, InvokedFunctionArn: v.Context.FunctionARN,
	})

	if response, err := awslambda.NewHandler(handler).Invoke(ctx, v.Event); err != nil {
		s.t.Log("sqsd: the handler failed:", err)
		v.Fail(context.Background(), err)
	} else {
		v.Respond(context.Background(), bytes.NewReader(response), t.reportsFailures)
	}
	return v.Size
}
