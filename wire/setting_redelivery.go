package wire

import (
	"errors"
	"strings"
)

// RedeliveryTag is the [QueueSetting] that says whether a FIFO queue redelivers a message "together" with its successors, as SQS does, or
// "alone".
const RedeliveryTag = "sqsd:redelivery"

// RedeliverAlone is the value of the [RedeliveryTag] under which a redelivered message is its group's only one in a batch.
const RedeliverAlone = "alone"

func canonicalRedelivery(text string) (string, error) {
	switch value := strings.ToLower(strings.TrimSpace(text)); value {
	case "", "off", "together":
		return "", nil
	case RedeliverAlone:
		return value, nil
	}
	return "", errors.New("the value must be together or alone")
}
