package api

import (
	"net/http"

	"sqsd/cmd/sqsd/internal/server/auth/audit"
	"sqsd/cmd/sqsd/internal/server/clients"
	"sqsd/node/host/retry"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// ForOperators returns a handler of the SQS and SNS APIs that checks neither signatures nor policies, for callers that are already
// known to be administrators. Like the admin API, it is outside the connection limit and the memory budget.
// Queue URLs begin with publicURL.
func (e *Endpoint) ForOperators(backend wire.Backend, publicURL string) http.Handler {
	backend = retry.New(backend)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !e.cfg.Gate.AdmitOr(w, r, httpapi.Reject) || !e.awaitSettings(w, r) {
			return
		}

		agreed := e.front.Load().sqs
		sqs, err := httpapi.NewHandler(backend, httpapi.Config{
			Account: agreed.Account, Region: agreed.Region, PublicURL: publicURL, Clients: agreed.Clients,
			Observe: func(r *http.Request, c *httpapi.Observed) {
				c.Caller = audit.Operator
				e.observeAs(r, c, clients.Operator)
			},
		})
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}

		sqs.ServeHTTP(w, r)
	})
}
