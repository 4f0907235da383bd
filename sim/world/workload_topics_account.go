package world

import (
	"fmt"
	"log/slog"
	"time"

	"sqsd/model"
	"sqsd/node/disk/memdisk"
	nodesettings "sqsd/node/settings"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// checkChangedAccount requires that a Deny outlasts a change of the account and region. It uses the settings of a server of its own,
// because the specification has one account for a whole run.
func checkChangedAccount(queue, topic string) {
	agreement := nodesettings.New(nodesettings.Settings{Account: account, Region: region}, nil, slog.New(slog.DiscardHandler))
	if err := agreement.Open(nodesettings.Config{Log: memdisk.Open(func(func()) {}).Log, IsSingleNode: true}); err != nil {
		panic(err)
	}
	agreement.Configure(func(own *nodesettings.Local) {
		own.Account = otherAccount
		own.Region = otherRegion
	})

	deny := fmt.Sprintf(`{"Effect":"Deny","Principal":"*","Action":"sqs:*","Resource":%q}`, wire.QueueARN(region, account, queue))
	policy := policyOf(`{"Effect":"Allow","Principal":"*","Action":"sqs:*"}`, deny)
	if agreement.View().Policies.AllowsCopy(topic, queue, policy, time.UnixMilli(int64(Epoch))) {
		engine.Violate(model.FanOut, queue, "after a change of the account, topic %s may deliver under the policy %s", topic, policy)
	}
}
