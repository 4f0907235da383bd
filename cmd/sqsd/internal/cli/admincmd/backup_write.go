package admincmd

import (
	"errors"
	"io"
	"strings"

	"github.com/klauspost/compress/gzip"

	"sqsd/cmd/sqsd/internal/backupfile"
	"sqsd/node/backup"
)

// writeBackup calls write to fill out, and compresses the data if the file name ends in .gz.
func writeBackup(out output, write func(io.Writer) error) error {
	if !strings.HasSuffix(out.Name, ".gz") {
		return out.Write(write)
	}
	return out.Write(func(w io.Writer) error {
		compressed, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // fails only for an invalid level
		if err := write(compressed); err != nil {
			return err // without the gzip trailer, so that a reader of the stream also sees the failure
		}
		return compressed.Close()
	})
}

// saveBackup verifies the backup that open returns, and writes it to out. It replaces only a backup that the new one supersedes, because
// any other file may be the last copy of its data. isLive means that the backup is being made now, so that it is the later one whatever
// the clocks say.
func saveBackup(out output, isLive bool, open func() (io.ReadCloser, error)) (got backup.Summary, found contents, err error) {
	var old *backup.Header
	out.MayReplace = func(file io.Reader) error {
		header, err := backupfile.ReadHeader(file)
		if err != nil {
			return errors.New("it is not a backup file")
		}
		old = &header
		return nil
	}

	v := found.visitor()
	v.Header = func(h backup.Header) error {
		found.QueuesOnly = h.QueuesOnly
		return checkSupersedes(h, old, isLive)
	}

	err = writeBackup(out, func(w io.Writer) error {
		in, err := open()
		if err != nil {
			return err
		}
		defer in.Close()

		got, err = backupfile.Read(io.TeeReader(in, w), v)
		if why, ok := errors.AsType[notSuperseded](err); ok {
			return out.Keep(why)
		}
		if err == nil && old != nil && found.isPartial() {
			return out.Keep(errors.New("the new backup is partial"))
		}
		return err
	})
	return got, found, err
}

// notSuperseded is the reason why a backup must not replace another.
type notSuperseded string

func (why notSuperseded) Error() string { return string(why) }

// checkSupersedes compares the header of a new backup with that of the file which it would replace, if there is one.
func checkSupersedes(h backup.Header, old *backup.Header, isLive bool) error {
	switch {
	case old == nil:
	case old.Server() != h.Server():
		return notSuperseded("it is a backup of another server or cluster")
	case !isLive && old.Made.After(h.Made):
		return notSuperseded("it is a later backup")
	case h.QueuesOnly && !old.QueuesOnly:
		return notSuperseded("it has messages, which the new backup omits")
	}
	return nil
}

// teeCloser copies what is read from in to w.
func teeCloser(in io.ReadCloser, w io.Writer) io.ReadCloser {
	return struct {
		io.Reader
		io.Closer
	}{io.TeeReader(in, w), in}
}
