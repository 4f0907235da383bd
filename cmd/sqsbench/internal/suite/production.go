package suite

import (
	"strings"

	"sqsd/cmd/sqsbench/internal/client"
	"sqsd/cmd/sqsbench/internal/load"
)

// productionStyle has the attributes that tracing and messaging libraries add, and a policy that the leader evaluates for every request.
var productionStyle = client.Style{
	SDKHeaders: true,
	Attributes: client.Attributes{
		{Name: "traceparent", Value: "00-5d1c8e0b7a3f49c2a6e4b09f13d7c852-9b41e6d20c7f3a58-01"},
		{Name: "contentType", Value: "application/json"},
		{Name: "eventType", Value: "order.created"},
		{Name: "source", Value: "checkout"},
		{Name: "tenant", Value: "tenant-42"},
	},
	QueuePolicy: `{"Version": "2012-10-17", "Statement": [
		{"Effect": "Allow", "Principal": {"AWS": "arn:aws:iam::000000000000:user/bench"},
		 "Action": ["sqs:SendMessage", "sqs:ReceiveMessage", "sqs:DeleteMessage"], "Condition": {"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}},
		{"Effect": "Deny", "Principal": "*", "Action": "sqs:*", "Condition": {"Bool": {"aws:SecureTransport": "false"}}}]}`,
}

// productionRows measure secured servers with the messages of an application.
func productionRows(nodes int, base load.Config) (rows []row) {
	base.Documents = true
	base.Style = productionStyle
	add := func(label string, cfg load.Config) {
		rows = append(rows, versus(nodes, "production, "+label, side{load: cfg, tls: true, policy: "operator", encrypted: true}, natsServer))
	}

	query := with(base, func(c *load.Config) { c.Style.Query = true })
	add("loop, 63 clients", workload(base, "loop", 63, 1))
	add("loop of batches of ten, 15 clients", workload(base, "loop", 15, 10))
	add("Query, loop, 63 clients", workload(query, "loop", 63, 1))
	add("Query, loop of batches of ten, 15 clients", workload(query, "loop", 15, 10))

	if nodes > 1 {
		for _, r := range rows[:2] {
			shared, alone := r.this, r.this
			shared.teams = true
			alone.name = "one team"
			rows = append(rows, unpublished(compare(nodes, strings.Replace(r.label, "production", "among 100 teams", 1), shared, alone)))
		}

		base.Body = 250_000
		add("250 KB, SendMessage, 15 clients", workload(base, "send", 15, 1))
	}
	return rows
}
