package console

import (
	"net/http"
	"slices"
	"strings"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/auth/users"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// quotasPage lists the quotas, and lets an administrator change them.
type quotasPage struct {
	Quotas []admin.Quota
	Kept   map[string]uint64 // the number of kept messages, by prefix
	Form   users.Change      // a change that was rejected
}

func showQuotas(v *visit) page {
	totals := v.cfg.Meter.Totals()
	var err error
	if v.caller.Rights >= Admin && !v.isRefresh() { // they must see a change at once
		totals, err = v.cfg.Meter.Measure(v.Context())
	}
	all := v.visibleQuotas(admin.QuotasOf(totals))
	return page{template: "quotas", title: "Quotas", incomplete: err, data: &quotasPage{Quotas: all, Kept: v.keptUnder(all)}}
}

// changeQuota applies the change that a form requests.
func changeQuota(v *visit) page {
	if v.Method != http.MethodPost {
		return page{next: "quotas"}
	}

	c := users.Change{
		Do: "SetQuota", Prefix: v.PostFormValue("prefix"), MaxBytes: v.PostFormValue("max-bytes"), MaxQueues: v.PostFormValue("max-queues"),
	}
	var err *wire.Error
	if v.PostFormValue("do") == "remove" {
		c.Do = "RemoveQuota"
		loss := "The quota for " + c.Prefix + " will be deleted, and will no longer limit its queues and topics."
		err = v.confirm(confirmation{Action: "Remove quota", Loss: loss, What: "prefix", Name: c.Prefix})
	}

	var behind []topology.ShardID
	if err == nil {
		_, behind, err = v.cfg.Users.Change(v.Context(), v.caller.Identity, &c)
		v.cfg.Audit.Request(v.Request, &httpapi.Observed{Caller: v.caller.Identity, Action: c.String(), Err: err})
	}
	if err != nil {
		p := showQuotas(v)
		if c.Do == "SetQuota" {
			p.data.(*quotasPage).Form = c
		}
		return p.withError(err)
	}

	var r report
	if len(behind) > 0 {
		r.Warning = "Warning: " + users.DescribeStale(behind) + "."
	}
	return v.redirectWith("quotas?done=saved", r)
}

// maxQuotaLinks limits the links to the clients of quotas above a page.
const maxQuotaLinks = 20

// tightQuotas returns the caller's quotas that are reached or nearly so, as last measured.
func (v *visit) tightQuotas() []admin.Quota {
	isFarFromLimit := func(q admin.Quota) bool { return !q.IsNear() && !q.IsReached() }
	return v.visibleQuotas(slices.DeleteFunc(admin.QuotasOf(v.cfg.Meter.Totals()), isFarFromLimit))
}

// visibleQuotas returns the quotas that apply to the caller's queues. It hides a largest queue that the caller may not see.
func (v *visit) visibleQuotas(all []admin.Quota) (visible []admin.Quota) {
	if len(all) == 0 || !v.cfg.Authorizer.Restricts(&v.caller.Caller) {
		return all
	}

	queues, _ := v.visibleQueues()
	may := v.rightsFor(wire.Queue(""), "")
	for _, q := range all {
		isCovered := func(s replica.QueueStatus) bool { return strings.HasPrefix(s.Name, q.Prefix) }
		if !may("CreateQueue", q.Prefix+"a") && !slices.ContainsFunc(queues, isCovered) {
			continue
		}
		if !slices.ContainsFunc(queues, func(s replica.QueueStatus) bool { return s.Name == q.Largest }) {
			q.Largest, q.LargestBytes = "", 0
		}
		visible = append(visible, q)
	}
	return visible
}
