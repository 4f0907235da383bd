package replica

import (
	"math"
	"slices"

	"sqsd/node/queue"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
	"sqsd/wire"
)

// listingShard coordinates the requests that span all queues, and gathers their results from the other shards.
const listingShard topology.ShardID = 0

// Route returns the shard at which a request starts: the last one in its queue's chain that is among the settled shards, whose splits are
// complete. Requests about all queues go to one fixed shard.
func Route(req wire.Request, initial, settled int) topology.ShardID {
	resource := req.Resource()
	if resource.Name == "" {
		return listingShard
	}
	return topology.OwnerOf(resource.Key(), initial, settled)
}

// route calls [Route] with this node's current shard counts.
func (c *Config) route(req wire.Request) topology.ShardID {
	if c.Settled == nil {
		return Route(req, c.Shards, c.Shards)
	}
	return Route(req, c.Shards, c.Settled())
}

// listAllShards responds to a listing: every shard lists its own queues, and the results are merged.
func (s *service) listAllShards(c *Call) {
	switch req := c.Request.(type) {
	case *wire.ListQueuesRequest:
		part := func(size int32) wire.Request {
			part := *req
			part.MaxResults = wire.Int(size)
			return &part
		}
		s.listPage(c, req.MaxResults, part, func(names []string, next string) {
			c.respond(s, Result{Response: &wire.ListQueuesResponse{QueueURLs: names, NextToken: next}})
		})
	case *wire.ListTopicsRequest:
		s.listTopicPage(c, req.PageRequest, func(p wire.PageRequest) wire.Request {
			return &wire.ListTopicsRequest{Caller: req.Caller, PageRequest: p}
		})
	case *wire.ListSubscriptionsRequest:
		s.listTopicPage(c, req.PageRequest, func(p wire.PageRequest) wire.Request {
			return &wire.ListSubscriptionsRequest{Caller: req.Caller, PageRequest: p}
		})
	case *wire.ListDeadLetterSourceQueuesRequest:
		part := func(size int32) wire.Request {
			part := *req
			part.MaxResults = wire.Int(size)
			return &part
		}
		exists := &wire.GetQueueURLRequest{QueueName: req.Name}
		s.queryShard(c, s.r.cfg.route(exists), exists, func(res Result) {
			if res.Err != nil {
				c.respond(s, res)
				return
			}
			s.listPage(c, req.MaxResults, part, func(names []string, next string) {
				c.respond(s, Result{Response: &wire.ListDeadLetterSourceQueuesResponse{QueueURLs: names, NextToken: next}})
			})
		})
	}
}

// listTopicPage responds to a listing of topics or subscriptions.
func (s *service) listTopicPage(c *Call, page wire.PageRequest, request func(wire.PageRequest) wire.Request) {
	part := func(size int32) wire.Request {
		return request(wire.PageRequest{After: page.After, Size: wire.Int(size)})
	}
	s.listPage(c, page.Size, part, func(keys []string, next string) { c.respond(s, Result{Response: &wire.Page{Keys: keys, Next: next}}) })
}

// listPage passes one page of a listing to the callback. part returns the request for up to size names of one shard. Names are hashed, so
// each shard is asked only for its likely share of the page. If that leaves a gap, all are asked again for a whole page.
func (s *service) listPage(c *Call, maxResults wire.OptInt, part func(size int32) wire.Request, then func(names []string, next string)) {
	limit := pageLimit(maxResults)
	share := s.r.env.Hooks.Limit(hook.ShortListing, int(s.r.cfg.shareOfPage(limit)))

	s.gather(c, part(int32(share)), func(responses []wire.Response) {
		if names, next, complete := mergePages(responses, maxResults); complete {
			then(names, next)
			return
		}
		s.gather(c, part(limit), func(responses []wire.Response) {
			names, next, _ := mergePages(responses, maxResults)
			then(names, next)
		})
	})
}

// shareOfPage returns how many names of a page one shard is unlikely to exceed: its mean plus four standard deviations.
func (c *Config) shareOfPage(limit int32) int32 {
	parts := c.Shards // a shard that has not split at the current level of linear hashing holds 1/parts of the names
	for c.Settled != nil && 2*parts <= c.Settled() {
		parts *= 2
	}
	mean := (int(limit) + parts - 1) / parts
	return min(limit, int32(mean+int(4*math.Sqrt(float64(mean)))))
}

// listsAllShards reports whether a request is a listing that spans all shards.
func listsAllShards(req wire.Request) bool {
	switch req.(type) {
	case *wire.ListQueuesRequest, *wire.ListDeadLetterSourceQueuesRequest, *wire.ListTopicsRequest, *wire.ListSubscriptionsRequest:
		return true
	}
	return false
}

// pageLimit returns the maximum number of names in a page.
func pageLimit(maxResults wire.OptInt) int32 { return maxResults.Or(wire.MaxListResults) }

// mergePages merges the shards' pages. The result is incomplete if a shard may have left out a name that belongs in it. A listing without
// MaxResults never has a next page (API reference, ListQueues).
//
// For example, one shard returns [a c] and has more, and another returns all of its names, [b e]. A page of three, [a b c], is complete. A
// page of four is not, because the first shard may also have d.
func mergePages(responses []wire.Response, maxResults wire.OptInt) (names []string, next string, complete bool) {
	horizon := "" // the smallest name at which a shard truncated its page; "" if none did
	for _, r := range responses {
		some, last := pageOf(r)
		names = append(names, some...)
		if last != "" && (horizon == "" || last < horizon) {
			horizon = last
		}
	}

	slices.Sort(names)
	names = slices.Compact(names) // a queue that moves during the listing may appear in two shards

	limit := int(pageLimit(maxResults))
	endsBeforeHorizon := horizon != "" && len(names) >= limit && names[limit-1] <= horizon
	complete = horizon == "" || endsBeforeHorizon

	more := horizon != "" || len(names) > limit
	names = names[:min(len(names), limit)]
	if more && maxResults.Set && len(names) > 0 {
		next = names[len(names)-1]
	}
	return names, next, complete
}

// pageOf returns the names in a shard's response, and the last of them if the shard has more.
func pageOf(response wire.Response) (names []string, next string) {
	switch r := response.(type) {
	case *wire.ListQueuesResponse:
		return r.QueueURLs, r.NextToken
	case *wire.Page:
		return r.Keys, r.Next
	case *queue.Listing:
		return r.Names, r.Next
	case *wire.ListDeadLetterSourceQueuesResponse:
		return r.QueueURLs, r.NextToken
	}
	return nil, ""
}

// Some requests refer to other queues, which may be in other shards. Those queues are read and validated before the request is routed to
// its own shard. The check is not atomic with the request: it held at some point during the call, but may no longer hold when the request
// executes. AWS guarantees no more.

// namesOtherQueues reports whether a request refers to other queues, which must be validated first.
func namesOtherQueues(req wire.Request) bool {
	switch req := req.(type) {
	case *wire.CreateQueueRequest:
		return redrivePolicy(req.Attributes) != ""
	case *wire.SetQueueAttributesRequest:
		return redrivePolicy(req.Attributes) != ""
	case *wire.StartMessageMoveTaskRequest:
		return true
	}
	return false
}

func redrivePolicy(attributes wire.Pairs) string {
	policy, _ := attributes.Get(wire.AttrRedrivePolicy)
	return policy
}

// checkOtherQueues validates the other queues that a request refers to, and then routes or rejects the request.
func (s *service) checkOtherQueues(c *Call) {
	switch req := c.Request.(type) {
	case *wire.CreateQueueRequest:
		s.checkRedrive(c, req.QueueName, req.Attributes)
	case *wire.SetQueueAttributesRequest:
		// A missing queue takes precedence over an invalid attribute.
		s.readAttributes(c, req.Name, func(_ wire.Pairs, err *wire.Error) {
			if err != nil {
				c.respond(s, Result{Err: err})
				return
			}
			s.checkRedrive(c, req.Name, req.Attributes)
		})
	case *wire.StartMessageMoveTaskRequest:
		s.checkMoveTask(c, req)
	}
}

// readAttributes reads a queue's attributes from the shard that owns it, and passes the result to the callback.
func (s *service) readAttributes(c *Call, name string, then func(wire.Pairs, *wire.Error)) {
	read := &wire.GetQueueAttributesRequest{QueueRef: wire.QueueRef{Name: name}}
	s.queryShard(c, s.r.cfg.route(read), read, func(res Result) {
		if res.Err != nil {
			then(nil, res.Err)
			return
		}
		then(res.Response.(*wire.GetQueueAttributesResponse).Attributes, nil)
	})
}

// checkRedrive checks the redrive policy among the attributes that a request sets against the dead-letter queue that it names.
func (s *service) checkRedrive(c *Call, source string, set wire.Pairs) {
	policy, err := wire.ParseRedrivePolicy(redrivePolicy(set))
	if err != nil {
		c.respond(s, Result{Err: err})
		return
	}

	_, _, target, _ := wire.ParseARN(policy.TargetARN)
	s.readAttributes(c, target, func(attributes wire.Pairs, err *wire.Error) {
		if err != nil && err.Code != wire.QueueDoesNotExist {
			c.respond(s, Result{Err: err})
			return
		}
		s.withNamespace(c, attributes, func(n queue.Namespace) {
			if target == source { // the request may create the queue, or change what it allows
				attributes = wire.MergeAttributes(attributes, set)
			}
			if err := queue.CheckRedriveTarget(policy, n.ARN(source), attributes); err != nil {
				c.respond(s, Result{Err: err})
				return
			}
			s.route(c)
		})
	})
}

// checkMoveTask checks that a move task's source is a dead-letter queue, and that its destination can take the messages.
func (s *service) checkMoveTask(c *Call, req *wire.StartMessageMoveTaskRequest) {
	s.readAttributes(c, req.Source, func(_ wire.Pairs, err *wire.Error) {
		if err != nil {
			c.respond(s, Result{Err: wire.MissingARN(err, "SourceArn", req.SourceARN)})
			return
		}
		s.checkSources(c, req, false)
	})
}

// checkSources looks for a queue, and then for a subscription, that uses a move task's source as its dead-letter queue.
func (s *service) checkSources(c *Call, req *wire.StartMessageMoveTaskRequest, subscribers bool) {
	sources := &wire.ListDeadLetterSourceQueuesRequest{
		QueueRef: wire.QueueRef{Name: req.Source}, MaxResults: wire.Int(1), Subscribers: subscribers,
	}
	s.gather(c, sources, func(responses []wire.Response) {
		switch names, _, _ := mergePages(responses, sources.MaxResults); {
		case len(names) > 0:
			s.checkDestination(c, req)
		case !subscribers:
			s.checkSources(c, req, true)
		default:
			c.respond(s, Result{Err: wire.NotDeadLetterQueue(req.SourceARN)})
		}
	})
}

func (s *service) checkDestination(c *Call, req *wire.StartMessageMoveTaskRequest) {
	if req.Destination == "" {
		s.route(c)
		return
	}
	s.readAttributes(c, req.Destination, func(_ wire.Pairs, err *wire.Error) {
		if err != nil {
			c.respond(s, Result{Err: wire.MissingARN(err, "DestinationArn", req.DestinationARN)})
			return
		}
		s.route(c)
	})
}
