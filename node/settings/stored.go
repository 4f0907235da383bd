package settings

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// An omitted flag is no decision. Where its default would open the queues, void their policies or store plaintext, a node votes for the
// stored value instead, so that not even a start of all nodes without the flag changes the record.

// errAccessUnset is returned where keeping the stored access would lock out all clients, or where that access is unknown.
var errAccessUnset = errors.New("it has been used with authentication, and no access is specified: add --credentials FILE or " +
	"--access enforce to keep authentication on, or --access off to turn it off")

// inheriting returns l with the record's values for its unset flags.
func (l Local) inheriting(r Record) Local {
	stored := Values{}
	for _, name := range l.Unset {
		stored[name] = r.Values[name]
	}
	l.Settings = l.with(stored)
	return l
}

func (l Local) lacksKey(id string) bool {
	return !slices.Contains(l.Keys, id) && !slices.Contains(l.RetiredKeys, id)
}

// omittedKeys returns the stored encryption keys that the node lacks, probably by accident. A key file has to contain only the active key,
// because removing a line is how an operator retires an older one.
func (l Local) omittedKeys(stored Settings) []string {
	return slices.DeleteFunc(slices.Clone(stored.Keys), func(id string) bool {
		isRequired := len(l.Keys) == 0 || id == stored.ActiveKey
		return !isRequired || !l.lacksKey(id) || slices.Contains(l.ForgottenKeys, id)
	})
}

// forgetFlag returns the flag with which the node runs without the keys that it omits.
func (l Local) forgetFlag(stored Settings) string {
	return "--forget-encryption-keys " + strings.Join(slices.Concat(l.omittedKeys(stored), l.ForgottenKeys), ",")
}

// vote returns the node's vote, given its record.
func (l Local) vote(r Record) Values {
	own := l.inheriting(r).Settings
	if stored := r.settings(); len(l.omittedKeys(stored)) > 0 {
		own.Keys = stored.Keys
		own.ActiveKey = stored.ActiveKey
		own.DedupKey = stored.DedupKey
	}
	return own.values()
}

// formerName is the set of the accounts and regions that the cluster has left, as in iam.Account.Former. It keeps its elements, because no
// vote reports it.
const formerName = "account:former"

// trackFormer adds the account and region of r to the values that succeed it, if those have others.
func (r Record) trackFormer(next Values) {
	account, region := r.Values[AccountFlag], r.Values[RegionFlag]
	if account == "" || region == "" || (account == next[AccountFlag] && region == next[RegionFlag]) {
		return
	}
	next[formerName] = present
	next[formerName+"/"+account+":"+region] = present
}

// checkStart returns why a node must not start with its record, or nil. A cluster node starts without its encryption keys, because its
// record may be outdated. It stays unready while it lacks one.
func (a *Agreement) checkStart(wasSigned bool) error {
	if wasSigned && slices.Contains(a.own.Unset, AccessFlag) {
		return errAccessUnset
	}

	stored := a.record.settings()
	omitted := a.own.omittedKeys(stored)
	if len(omitted) == 0 || !a.cfg.IsSingleNode {
		return nil
	}
	return fmt.Errorf("it has been used with the encryption keys %v: set --encryption-keys to the file that has them; if they are lost "+
		"or no message needs them, start once with %s", omitted, a.own.forgetFlag(stored))
}

// Traces are what the data of a single-node server shows about its settings. Releases up to 0.8.0 stored no record for such a server.
type Traces struct {
	Account, Region string   // empty if unknown
	Keys            []string // encryption keys that messages need
	WasSigned       bool     // authentication has probably been on, in an unknown mode
}

// Recall takes the place of the missing record, and ends the wait that [Config.HasData] describes. Its errors are those of Open.
func (a *Agreement) Recall(t Traces) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.record.Values = Settings{Account: t.Account, Region: t.Region, Keys: t.Keys}.values()
	if err := a.start(t.WasSigned); err != nil {
		return err
	}
	a.cfg.Wake()
	return nil
}
