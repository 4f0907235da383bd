// Package encrypt implements encryption at rest. It encrypts messages before they reach the replicas and decrypts them in responses, so
// disks, backups and peer connections carry only ciphertext, and package replica needs no keys.
//
// The body and the message attributes are encrypted together. The result replaces the body, after a header that package wire defines:
//
//	key ID, 8 bytes | salt, 16 bytes | AES-256-GCM ciphertext, which also authenticates all preceding bytes
//
// GCM with random nonces is safe for 2^32 messages per key, which a busy queue reaches within days. Each message therefore has its own key,
// derived from a key in the file and the salt, and the nonce is constant.
//
// The key file has one key per line, newest last. All keys decrypt. The second-to-last key encrypts, so nodes can receive a longer file one
// at a time and still decrypt each other's messages. The first key derives content-based deduplication IDs, which thus stay the same when
// keys are added.
package encrypt
