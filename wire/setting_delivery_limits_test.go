package wire

import (
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"sqsd/wire/units"
)

func TestDeliveryLimitsAsPeopleTypeThem(t *testing.T) {
	for _, c := range []struct{ tag, text, want string }{
		{DeliveryRateTag, "14/s", "14/s burst=14"},
		{DeliveryRateTag, " 14 /\u00a0Second\n", "14/s burst=14"},
		{DeliveryRateTag, "14 msgs/sec", "14/s burst=14"},
		{DeliveryRateTag, "600 per minute", "600/min burst=10"},
		{DeliveryRateTag, "100/m", "100/min burst=2"},
		{DeliveryRateTag, "5 an hour", "5/h burst=1"},
		{DeliveryRateTag, "1 every 90 seconds", "1/90s burst=1"},
		{DeliveryRateTag, "1/250ms", "1/250ms burst=4"},
		{DeliveryRateTag, ".5/s", "5/10s burst=1"},
		{DeliveryRateTag, "0.125/s", "125/1000s burst=1"},
		{DeliveryRateTag, "14.0/s", "14/s burst=14"},
		{DeliveryRateTag, "50000 per 24 hours burst = 14", "50000/d burst=14"},
		{DeliveryRateTag, "OFF", ""},
		{MaxInFlightTag, " 020 ", "20"},
		{MaxInFlightTag, "Off", ""},
	} {
		if got, err := CanonicalSetting(c.tag, c.text); got != c.want || err != nil {
			t.Errorf("%s %q is %q, %v; want %q", c.tag, c.text, got, err, c.want)
		}
	}
}

func TestInvalidDeliveryLimitNamesItsCause(t *testing.T) {
	for _, c := range []struct{ tag, text, want string }{
		{DeliveryRateTag, "14", "unit of time"},
		{DeliveryRateTag, "1,000/s", "separators"},
		{DeliveryRateTag, "1.000/h", "ambiguous"},
		{DeliveryRateTag, "0", "pause the queue"},
		{DeliveryRateTag, "0/s", "pause the queue"},
		{DeliveryRateTag, "5/month", `"month" is not`},
		{DeliveryRateTag, "5/0s", "period"},
		{DeliveryRateTag, "5/32d", "period"},
		{DeliveryRateTag, "1001/ms", "at most"},
		{DeliveryRateTag, "5/s burst=0", "burst"},
		{MaxInFlightTag, "0", "pause the queue"},
		{MaxInFlightTag, "-1", "from 1"},
	} {
		err := Validate(&CreateQueueRequest{QueueName: "q", Tags: Pairs{{c.tag, c.text}}})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s %q: got %v, want an error with %q", c.tag, c.text, err, c.want)
		}
	}
}

func TestCanonicalBackoffIsATagValue(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		delay := time.Duration(rapid.Int64Range(1, units.MaxBackoff.Milliseconds()).Draw(t, "delay")) * time.Millisecond
		b := units.Backoff{
			Initial: delay, Max: delay, Factor: rapid.IntRange(100, 10000).Draw(t, "factor"), Jitter: rapid.IntRange(0, 100).Draw(t, "jitter"),
		}
		if !isTagValue(b.String()) {
			t.Fatalf("a tag cannot have the value %q", b)
		}
	})
}

func TestLongestBackoffIsTheLongestVisibilityTimeout(t *testing.T) {
	if want := MaxVisibilityTimeout * time.Second; units.MaxBackoff != want {
		t.Errorf("the longest backoff is %v, want %v", units.MaxBackoff, want)
	}
}
