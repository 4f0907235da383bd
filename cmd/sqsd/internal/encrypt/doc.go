// Package encrypt encrypts messages before the replicas get them, and decrypts them in answers. So disks, backups and the connections between
// nodes have only what is sealed, and package node need not know of it.
//
// What is sealed is the body with the attributes. It takes the place of the body, behind a [wire.SealedHead]:
//
//	id of the key, 8 bytes | salt, 16 bytes | AES-256-GCM, which covers all before it as well
//
// GCM with random nonces is good for 2^32 messages of one key, which a busy queue has within days. So each message has a key of its own,
// made from that of the file and the salt, and the nonce is always the same.
//
// The file has a key a line, each new one at the end. All of them open. The last one but one seals: so nodes may get a longer file one
// after the other, and yet each can open what the others seal. The first one makes deduplication ids from contents, so they stay the same
// when keys are added.
package encrypt
