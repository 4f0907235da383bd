package lint

import (
	"regexp"
	"strings"
	"testing"
)

// AWS CLI 1 ignores the endpoint variables for SQS, so an example that relies on them calls AWS.
func TestAWSCLIExamplesPassAnEndpoint(t *testing.T) {
	command, found := regexp.MustCompile(`\baws ((sqs|sns|sts)\b|--).*`), 0
	for _, page := range append(manual(t), root+"/README.md") {
		for _, example := range command.FindAllString(read(t, page), -1) {
			if found++; !strings.Contains(example, "--endpoint-url") {
				t.Errorf("%s: %q lacks --endpoint-url", page, example)
			}
		}
	}
	if found == 0 {
		t.Error("no examples were found to check")
	}
}
