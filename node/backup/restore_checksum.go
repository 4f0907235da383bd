package backup

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash"
	"hash/crc32"
	"io"

	"sqsd/node/task"
)

// readVerified reads a backup and verifies it. If a dry run has done that already, it only checks that the backup is still the same.
func (r *restorer) readVerified(in io.Reader, v Visitor) (err error) {
	crc := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	if r.selection.Verified != "" {
		r.end, err = read(in, v, crc)
	} else {
		sum := &backgroundHash{Hash: sha256.New(), tasks: task.NewGroup(r.Runtime), chunkBytes: r.WindowBytes}
		r.end, err = read(in, v, io.MultiWriter(sum, crc))
		err = cmp.Or(err, r.end.checkSum(sum))
	}
	if err != nil {
		return err
	}

	r.report.Checksum = hex.EncodeToString(crc.Sum(nil))
	if r.selection.Verified != "" && r.selection.Verified != r.report.Checksum {
		return errors.New("the backup has changed since it was verified, and its messages may have been imported")
	}
	return nil
}

// backgroundHash computes a hash in another task. On a processor without SHA instructions, hashing a backup takes as long as parsing it.
type backgroundHash struct {
	hash.Hash
	tasks      *task.Group
	chunkBytes int
	filling    []byte
	hashing    []byte // belongs to the task while that runs
}

func (h *backgroundHash) Write(p []byte) (int, error) {
	h.filling = append(h.filling, p...)
	if len(h.filling) >= h.chunkBytes {
		h.flush()
	}
	return len(p), nil
}

func (h *backgroundHash) Sum(b []byte) []byte {
	h.flush()
	h.tasks.Wait()
	return h.Hash.Sum(b)
}

// flush starts to hash the buffered bytes, once the previous ones are done.
func (h *backgroundHash) flush() {
	h.tasks.Wait()
	h.filling, h.hashing = h.hashing[:0], h.filling
	h.tasks.Go(func() { h.Hash.Write(h.hashing) })
}
