package wire

import "sqsd/wire/units"

// queueSettings declares every [QueueSetting], sorted by name. The format gates, the catalog record, the CLI's flags, doctor, the console
// and docs/reference/queue-settings.md follow from it. docs/internals/how-to-add.md says what else a new row needs.
var queueSettings = []QueueSetting{
	{
		Name: DeliveryRateTag, Since: 7, canonical: printed(units.ParseRate),
		Label: "Delivery rate", Example: "14/s", Page: "use/delivery-limits.md",
		Help: "highest `rate` of deliveries to all consumers, such as 14/s, '600 per minute' or '100/10s burst=5'; or off",
	},
	{
		Name: FairShareTag, Since: 9, StandardOnly: true, canonical: canonicalFairShare,
		Label: "Fair share", Example: "deliveries", Page: "use/fair-queues.md#choosing-what-tenants-share",
		Help: "`resource` that tenants share equally: consumers (the default), or deliveries, however many messages a tenant holds",
	},
	{
		Name: KeepDeletedTag, Since: 10, canonical: canonicalKeepDeleted, check: checkDuration,
		Label: "Keep deleted messages", Example: "24h", Page: "troubleshoot/undelete.md",
		Help: "`duration` for which deleted messages can be found and restored, from 1m to 14d; or off",
	},
	{
		Name: SizeLimitTag, Since: 8, Lenient: true, canonical: canonicalSizeLimit, original: originalSizeLimit, check: units.CheckDecimalPoint,
		Label: "Size limit", Example: "500MB", Page: "troubleshoot/overload.md#limiting-the-size-of-queues",
		Help: "total `size` of the messages at which the queue rejects sends, such as 500MB or 1GiB; off also lifts the server's default",
	},
	{
		Name: MaxDelayTag, Since: 8, StandardOnly: true, canonical: canonicalMaxDelay, check: checkDuration,
		Label: "Longest delay", Example: "30d", Page: "use/long-delays.md",
		Help: "longest `duration` by which a message may be delayed, from 15m to 365d; or off",
	},
	{
		Name: MaxInFlightTag, Since: 7, canonical: canonicalMaxInFlight,
		Label: "In-flight limit", Example: "20", Page: "use/delivery-limits.md",
		Help: "highest `number` of messages that all consumers hold at once; or off",
	},
	{
		Name: RedeliveryTag, Since: 10, FIFOOnly: true, canonical: canonicalRedelivery,
		Label: "Redelivery", Example: "alone", Page: "use/failing-consumers.md",
		Help: "`manner` of a redelivery: together with the group's next messages (the default), or alone, so that they do not fail with it",
	},
	{
		Name: RetryBackoffTag, Since: 6, canonical: units.CanonicalBackoff, original: printed(units.ParseBackoff), check: units.CheckBackoff,
		Label: "Retry backoff", Example: "initial=10s factor=2 max=15m", Page: "use/failing-consumers.md",
		Help: "`schedule` of the waits before retries, such as 10s or 'initial=10s factor=2 max=15m jitter=0.2'; or off",
	},
	{
		Name: VisibilityChangeTag, Since: 8, canonical: canonicalVisibilityChange,
		Label: "Visibility change", Example: "retry", Page: "use/delivery-limits.md#heartbeats-and-delayed-retries",
		Help: "`meaning` of a consumer's ChangeMessageVisibility: heartbeat (the default) keeps the message held, and retry starts a backoff",
	},
}
