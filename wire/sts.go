package wire

import "time"

// GetCallerIdentityRequest is a request of AWS STS. It never reaches a backend.
type GetCallerIdentityRequest struct{ Caller }

func (*GetCallerIdentityRequest) Action() string { return GetCallerIdentity }

func (*GetCallerIdentityRequest) Resource() Resource { return Resource{} }

func (*GetCallerIdentityRequest) readForm(*Form) {}

func (*GetCallerIdentityRequest) required() *Error { return nil }

func (*GetCallerIdentityRequest) content() *Error { return nil }

// GetCallerIdentity is the action of a [GetCallerIdentityRequest].
const GetCallerIdentity = "GetCallerIdentity"

// AssumeRoleWithWebIdentity is the other action of AWS STS that sqsd implements.
const AssumeRoleWithWebIdentity = "AssumeRoleWithWebIdentity"

// Session describes the temporary credentials of a role.
type Session struct {
	Name    string // chosen by the client
	Subject string // of the token that was exchanged
	Ends    time.Time
}

// ImplementedServices is appended to the errors for requests meant for other AWS services.
const ImplementedServices = "This server implements only Amazon SQS, Amazon SNS and the STS actions " + GetCallerIdentity + " and " +
	AssumeRoleWithWebIdentity + "."
