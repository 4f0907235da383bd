package wire

// TouchQueueRequest has no effect on its queue, but goes through the log.
type TouchQueueRequest struct{ PurgeQueueRequest }

func (*TouchQueueRequest) Action() string { return "TouchQueue" }

func init() { actions["TouchQueue"] = Action{new: request[TouchQueueRequest]} }
