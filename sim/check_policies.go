package sim

import (
	"fmt"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/model/spec"
	"sqsd/node/iam"
	"sqsd/sim/internal/engine"
)

// checkPolicies compares the nodes' evaluator with the specification's on more policies than a run's deliveries can meet.
func checkPolicies(w *World) {
	if !w.plan.cluster.enforces {
		return
	}
	plan := w.plan
	plan.work.topics.names = []string{"t0", "t1.fifo"} // a plan file does not list the run's topics
	c, config := &client{world: &World{plan: plan}, random: engine.NewRandom(plan.environment(), "policies")}, plan.modelConfig()
	policies := iam.NewCache(iam.Account{ID: account, Region: region})
	for range 100 {
		queue, topic := c.queueName(), oneOf(c.random, plan.work.topics.names...)
		policy := c.queuePolicy(queue)
		if c.random.Chance(25) {
			policy = c.malformedPolicy(oneOf(c.random, allowTopics, c.statement("Deny", queue)))
		}
		got := policies.AllowsDelivery(topic, queue, policy, time.UnixMilli(int64(Epoch)))
		if got != spec.AllowsTopic(&config, policy, queue, topic) {
			engine.Violate(model.FanOut, queue, "whether topic %s may deliver is %t, want %t, under the policy %s", topic, got, !got, policy)
		}
	}
}

// malformedPolicy draws a policy that an import accepts, but in which the document or a statement is invalid or cannot match.
func (c *client) malformedPolicy(statement string) string {
	r := c.random
	unknown := oneOf(r, `{"Conditions":{},`, `{"Else":{"effect":"deny"},`, `{"Deny":"*",`, `{"Else":{"Effect":"Allow","Sid":"deny"},`)
	invalid := oneOf(r, unknown+statement[1:], fmt.Sprintf(`{"Effect":%q,%s}`, oneOf(r, "Allow", "Deny"), oneOf(r,
		`"Action":"sqs:*"`, `"Principal":"*"`, `"Principal":"*","NotPrincipal":{"Service":"s3.amazonaws.com"},"Action":"sqs:*"`,
		`"Principal":"*","Action":"sqs:*","NotAction":"sqs:PurgeQueue"`, `"Principal":"*","Action":"sqs:*","Resource":"*","NotResource":"*"`,
		`"Principal":"*","Action":"sqs:*","Condition":{"Arn`+oneOf(r, "", "Not")+`Like":{"aws:SourceAccount":"arn:*"}}`,
		`"Principal":"*","Action":"sqs:*",`+oneOf(r, `"Resource":`, `"NotResource":`)+oneOf(r, `"q0"`, `"arn:aws:sqs"`, `"arn:${x}*"`))))
	return oneOf(r, policyOf(invalid), policyOf(invalid, allowTopics), policyOf(allowTopics, invalid),
		unknown+policyOf(statement)[1:], strings.Replace(policyOf(statement), "2012", oneOf(r, "2008", "2030"), 1))
}
