// Package reload keeps up with files that an operator changes while the server runs.
//
// Files that make sense only together, such as a certificate and its key, are read together. [Watch] hands over what they say, and
// does so again when one of them has changed. A file that is still being written is left alone until it has settled. Files that are
// gone or make no sense change nothing, and the log says so once.
//
// What the files mean is for those who read them: packages users, certificate and seal.
package reload
