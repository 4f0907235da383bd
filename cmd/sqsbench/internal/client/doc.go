// Package client is a minimal SQS and SNS client for load generation. It is optimized for CPU time, because it often shares
// cores with the server: a request costs half as much as with net/http's client, which runs two goroutines per connection.
package client
