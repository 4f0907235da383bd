package world

import (
	"fmt"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/model/spec"
	"sqsd/node/access/iam"
	"sqsd/sim/internal/engine"
)

// Clients draw queue policies from the grammar in docs/reference/access.md. Few elements of a statement exclude a topic's copy, so that
// each often decides alone. Some are unsupported, as in a policy that was set with --access off.
//
// Blind spots: these policies decide only copies (node_access.go has those for clients), and dates are decades away. Either all nodes
// enforce policies or none does, always with the right account and region.

const allowTopics = `{"Effect":"Allow","Principal":{"Service":"sns.amazonaws.com"},"Action":"sqs:SendMessage"}`

func policyOf(statements ...string) string {
	return `{"Version":"2012-10-17","Statement":[` + strings.Join(statements, ",") + `]}`
}

// queuePolicy draws a policy that allows all topics, some or none.
func (c *client) queuePolicy(queue string) string {
	allow, deny := c.statement("Allow", queue), c.statement("Deny", queue)
	return oneOf(c.random, "", policyOf(allowTopics), policyOf(allow), policyOf(allow), `{"Statement":`+allow+`}`,
		policyOf(allow, c.statement("Allow", queue)), policyOf(allow, allowTopics), policyOf(allowTopics, deny), policyOf(deny, allowTopics))
}

func (c *client) statement(effect, queue string) string {
	const (
		resourcePercent        = 70
		conditionPercent       = 75
		secondConditionPercent = 20
	)

	elements := []string{
		fmt.Sprintf(`"Effect":%q`, effect),
		c.element("Principal",
			[]string{`{"Service":"sns.amazonaws.com"}`, `"*"`, `{"AWS":"*"}`, `{"Service":["s3.amazonaws.com","sns.amazonaws.com"]}`},
			[]string{`{"Service":"s3.amazonaws.com"}`, `{"AWS":"arn:aws:iam::` + account + `:` + oneOf(c.random, "root", "user/shop") + `"}`}),
		c.element("Action", []string{`"sqs:SendMessage"`, `"sqs:*"`, `["sqs:PurgeQueue","SQS:sendmessage"]`}, []string{`"sqs:ReceiveMessage"`}),
	}

	if c.random.Chance(resourcePercent) {
		elements = append(elements, c.element("Resource", []string{`"*"`, `"arn:aws:sqs:*"`, `"` + arnOf(queue) + `"`, c.patterns(arnOf(queue))},
			[]string{`"` + arnOf(queue+"0") + `"`, `"` + topicRef(queue).TopicARN + `"`, c.patterns(arnOf(c.queueName()))}))
	}

	if operator, test := c.condition(); c.random.Chance(conditionPercent) {
		conditions := fmt.Sprintf("%q:{%s}", operator, test)
		if second, test := c.condition(); second != operator && c.random.Chance(secondConditionPercent) {
			conditions += fmt.Sprintf(",%q:{%s}", second, test)
		}
		elements = append(elements, `"Condition":{`+conditions+`}`)
	}

	return "{" + strings.Join(elements, ",") + "}"
}

// element draws an element or its negation. The covering values usually match a topic's copy, and the others usually do not.
func (c *client) element(name string, covering, others []string) string {
	const negatedPercent = 20
	const mismatchPercent = 10
	if c.random.Chance(negatedPercent) {
		name = "Not" + name
		covering, others = others, covering
	}
	if c.random.Chance(mismatchPercent) {
		covering = others
	}
	return fmt.Sprintf("%q:%s", name, oneOf(c.random, covering...))
}

// condition draws an operator of a Condition element, and its test in the form "key":values. The plan must have a topic; clients draw
// policies only in such runs.
func (c *client) condition() (operator, test string) {
	r := c.random
	key, values := "aws:SourceArn", c.patterns(topicRef(oneOf(r, c.world.plan.work.topics.names...)).TopicARN)
	not := oneOf(r, "", "", "Not")
	operator = "String" + not + oneOf(r, "Equals", "EqualsIgnoreCase", "Like")

	switch r.IntN(13) {
	case 0, 1, 2:
		operator = "Arn" + not + oneOf(r, "Equals", "Like")
	case 3:
		key, values = oneOf(r, "aws:SourceAccount", "AWS:sourceowner"), c.patterns(oneOf(r, account, account, otherAccount))
	case 4, 5: // a topic's copy lacks these
		key, values = oneOf(r, "aws:username", "aws:PrincipalArn", "aws:PrincipalAccount", "sns:Protocol", "sns:Endpoint"), `["*","sqs"]`
	case 6:
		operator = not + "IpAddress"
		key, values = "aws:SourceIp", oneOf(r, `"0.0.0.0/0"`, `"10.0.0.1"`)
	case 7:
		operator = "Bool"
		key, values = "aws:SecureTransport", oneOf(r, `"true"`, `"false"`)
	case 8:
		operator = "Date" + oneOf(r, "Equals", "NotEquals", "LessThan", "LessThanEquals", "GreaterThan", "GreaterThanEquals")
		key, values = oneOf(r, "aws:CurrentTime", "aws:EpochTime"), oneOf(r, `"1990-01-01T00:00:00Z"`, `"2190-01-01T00:00:00Z"`)
	case 9:
		return "Null", fmt.Sprintf(`%q:"%t"`, oneOf(r, key, "aws:SourceIp", "aws:username"), r.Chance(50))
	case 10: // mostly unsupported
		operator = oneOf(r, operator, operator, "NumericEquals")
		key = oneOf(r, key, key, "aws:SourceVpc")
		values = oneOf(r, values, `"${aws:username}"`)
	}

	operator = oneOf(r, "", "", "", "ForAnyValue:", "ForAllValues:") + operator
	return operator + oneOf(r, "", "", "", "IfExists"), fmt.Sprintf("%q:%s", key, values)
}

// patterns draws one or two patterns that match a text, or nearly do. They keep the colons and the first part of an ARN.
func (c *client) patterns(text string) string {
	pattern := func() string {
		parts := strings.Split(text, ":")
		for range c.random.IntN(3) {
			part := &parts[max(0, len(parts)-oneOf(c.random, 1, 1, 1, 2, 3))]
			from := c.random.IntN(len(*part))
			to := c.random.Between(from, len(*part))
			*part = oneOf(c.random, "*", (*part)[:from]+"*"+(*part)[to:], (*part)[:from]+"?"+(*part)[from+1:], (*part)[:from+1],
				*part+oneOf(c.random, "*", "?"), strings.ToUpper(*part))
		}
		return `"` + strings.Join(parts, ":") + `"`
	}
	return oneOf(c.random, pattern(), "["+pattern()+","+pattern()+"]")
}

// checkPolicies compares the nodes' evaluator with the specification's on more policies than a run's copies can meet.
func checkPolicies(w *World) {
	const malformedPercent = 25
	if !w.plan.cluster.enforces {
		return
	}

	checkChangedAccount("q0", "t0")

	plan := w.plan
	plan.work.topics.names = []string{"t0", "t1.fifo"} // a plan file does not list the run's topics
	c := &client{world: &World{plan: plan}, random: engine.NewRandom(plan.environment(), "policies")}
	config := plan.modelConfig()
	policies := iam.NewCache(iam.Account{ID: account, Region: region})

	for range 100 {
		queue := c.queueName()
		topic := oneOf(c.random, plan.work.topics.names...)
		policy := c.queuePolicy(queue)
		if c.random.Chance(malformedPercent) {
			policy = c.malformedPolicy(oneOf(c.random, allowTopics, c.statement("Deny", queue)))
		}

		got := policies.AllowsCopy(topic, queue, policy, time.UnixMilli(int64(Epoch)))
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
