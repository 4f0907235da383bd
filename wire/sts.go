package wire

// GetCallerIdentityRequest is the only request of AWS STS that sqsd implements. It never reaches a backend.
type GetCallerIdentityRequest struct{ Caller }

func (*GetCallerIdentityRequest) Action() string { return GetCallerIdentity }

func (*GetCallerIdentityRequest) Resource() Resource { return Resource{} }

func (*GetCallerIdentityRequest) readForm(*Form) {}

func (*GetCallerIdentityRequest) required() *Error { return nil }

func (*GetCallerIdentityRequest) content() *Error { return nil }

// GetCallerIdentity is the action of a [GetCallerIdentityRequest].
const GetCallerIdentity = "GetCallerIdentity"

// ImplementedServices is appended to the errors for requests meant for other AWS services.
const ImplementedServices = "This server implements only Amazon SQS, Amazon SNS and the STS action " + GetCallerIdentity + "."
