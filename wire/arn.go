package wire

import "strings"

// QueueARN returns the Amazon Resource Name of a queue.
func QueueARN(region, account, name string) string {
	return "arn:aws:sqs:" + region + ":" + account + ":" + name
}

// ParseARN splits a queue ARN of the form arn:partition:sqs:region:account:name. It reports false if arn is malformed.
func ParseARN(arn string) (region, account, name string, ok bool) {
	part := strings.Split(arn, ":")
	if len(part) != 6 || part[0] != "arn" || !IsWord(part[1]) || part[2] != "sqs" {
		return "", "", "", false
	}

	region = part[3]
	account = part[4]
	name = part[5]
	if !IsWord(region) || !IsDigits(account) || !IsQueueName(name) {
		return "", "", "", false
	}
	return region, account, name, true
}

func isQueueARN(text string) bool {
	_, _, _, ok := ParseARN(text)
	return ok
}

// MaxRegionLength bounds the region of a caller or an ARN, in bytes.
const MaxRegionLength = 64

// IsAccount reports whether id is a well-formed AWS account ID, which has twelve digits.
func IsAccount(id string) bool { return len(id) == len(DefaultAccount) && IsDigits(id) }

// DefaultAccount is the account ID used when none is configured.
const DefaultAccount = "000000000000"
