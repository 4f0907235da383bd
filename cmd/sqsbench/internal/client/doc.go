// Package client is a minimal SQS client for load generation, over AWS JSON 1.0. It is optimized for CPU time, because it often shares
// cores with the server: a request costs half as much as with net/http's client, which runs two goroutines per connection.
package client
