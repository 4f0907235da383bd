package queuefile

import (
	"regexp"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
)

// How to point a tool at this server. A service that the advice omitted would create its resources on AWS.
const (
	providerEndpoints = "the AWS provider's sqs, sns and sts endpoints set to this server (other services still go to AWS)"
	clientEndpoint    = "AWS_ENDPOINT_URL set to this server and without your AWS credentials " +
		"(AWS CLI 1 and older SDKs ignore the variable and call AWS: give them --endpoint-url or an endpoint in code)"
)

// What to do with a file that declares queues in an unsupported format.
const (
	thenExport      = "; sqsd queue export then writes the queues as a queue file"
	terraformAdvice = "Terraform files are not read: run terraform apply with " + providerEndpoints + thenExport
	scriptAdvice    = "scripts are not run: run the script yourself, with " + clientEndpoint + thenExport
	programAdvice   = "programs are not run: pass the output of cdk synth or serverless print instead, or run the program with " +
		clientEndpoint
	goawsAdvice   = `goaws configurations are not read: write each entry of Queues as "- name: NAME" in a queue list`
	composeAdvice = "Compose files are not read: pass the queue file, template or serverless.yml of the service that owns the queues"
	cdkAdvice     = "this CDK file is not a template: pass cdk.out/STACK.template.json, which cdk synth writes"
	pulumiAdvice  = "Pulumi programs are not read: run pulumi up with " + providerEndpoints + thenExport
)

var foreignExtensions = map[string]string{
	".tf": terraformAdvice, ".tofu": terraformAdvice, ".tfvars": terraformAdvice, ".tfstate": terraformAdvice, ".hcl": terraformAdvice,
	".sh": scriptAdvice, ".bash": scriptAdvice, ".zsh": scriptAdvice, ".ps1": scriptAdvice, ".bat": scriptAdvice, ".cmd": scriptAdvice,
	".js": programAdvice, ".mjs": programAdvice, ".cjs": programAdvice, ".ts": programAdvice, ".py": programAdvice,
}

var (
	terraformBlock = regexp.MustCompile(`(?m)^((resource|module|provider|variable|data) +"|terraform *\{)`)
	scriptLine     = regexp.MustCompile(`^#!|sqs\s+create-queue|sns\s+create-topic`)
)

// foreignContent returns advice for a file in no supported format, or "". root is nil unless the file is valid YAML or JSON.
func foreignContent(content string, root *tree.Value) string {
	switch {
	case root.Peek("services") != nil:
		return composeAdvice
	case root.Peek("resource") != nil, root.Peek("terraform_version") != nil, terraformBlock.MatchString(content):
		return terraformAdvice
	case scriptLine.MatchString(content):
		return scriptAdvice
	case root.Peek("artifacts") != nil, root.Peek("tree") != nil, root.Peek("app") != nil && root.Peek("context") != nil:
		return cdkAdvice
	case root.Peek("runtime") != nil && root.Peek("name") != nil:
		return pulumiAdvice
	}

	for _, environment := range root.Fields() {
		if environment.Peek("Queues").Kind() == tree.List || environment.Peek("Topics").Kind() == tree.List {
			return goawsAdvice
		}
	}
	return ""
}
