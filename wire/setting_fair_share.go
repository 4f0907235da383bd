package wire

import (
	"errors"
	"strings"
)

// FairShareTag is the [QueueSetting] that says what the tenants of a standard queue share equally: its "consumers", which is the default,
// or its "deliveries".
const FairShareTag = "sqsd:fair-share"

// ShareDeliveries is the value of the [FairShareTag] under which tenants take equal turns, however many messages they hold.
const ShareDeliveries = "deliveries"

func canonicalFairShare(text string) (string, error) {
	switch value := strings.ToLower(strings.TrimSpace(text)); value {
	case "", "off", "consumers":
		return "", nil
	case ShareDeliveries:
		return value, nil
	}
	return "", errors.New("the value must be consumers or deliveries")
}
