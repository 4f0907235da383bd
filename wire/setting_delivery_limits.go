package wire

import (
	"strconv"

	"sqsd/wire/units"
)

// RetryBackoffTag is the one of the [SettingTags] that sets a [units.Backoff].
const RetryBackoffTag = "sqsd:retry-backoff"

// The [SettingTags] that limit a queue's deliveries. Replicas parse their values when they apply the log, so the syntax and the defaults
// are part of the data format.
const (
	// DeliveryRateTag takes the values of [units.ParseRate].
	DeliveryRateTag = "sqsd:delivery-rate"
	// MaxInFlightTag takes the values of [units.ParseMaxInFlight].
	MaxInFlightTag = "sqsd:max-in-flight"
)

func canonicalMaxInFlight(text string) (string, error) {
	n, err := units.ParseMaxInFlight(text)
	if n == 0 {
		return "", err
	}
	return strconv.Itoa(n), nil
}
