package codec

import "encoding/binary"

// A short header record may precede a large payload that needs no decoding, such as forwarded commands. The functions in this file parse
// such data without copying the payload.

// maxHead is the maximum encoded size of a header, in bytes.
const maxHead = 256

// ReadHead decodes a record of at most 256 bytes from the start of data. It returns the remainder, which aliases data.
func ReadHead(data []byte, r Record) (rest []byte, err error) {
	head := data[:min(len(data), maxHead)]
	c := Coder{in: string(head), reading: true}
	r.Code(&c)
	if c.err != nil {
		return nil, c.err
	}
	return data[len(head)-len(c.in):], nil
}

// CutUint decodes a varint written by [Coder.Uint] from the start of data, and returns the remainder.
func CutUint(data []byte) (v uint64, rest []byte, err error) {
	v, size := binary.Uvarint(data)
	if isPadded := size > 1 && data[size-1] == 0; size <= 0 || isPadded {
		return 0, nil, ErrNumber
	}
	return v, data[size:], nil
}

// AppendBytes appends b to dst with a varint length prefix.
func AppendBytes(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

// CutBytes decodes a value written by AppendBytes from the start of data. Both b and rest alias data.
func CutBytes(data []byte) (b, rest []byte, err error) {
	n, size := binary.Uvarint(data)
	if size <= 0 || n > uint64(len(data)-size) {
		return nil, nil, ErrShort
	}
	end := size + int(n)
	return data[size:end:end], data[end:], nil
}
