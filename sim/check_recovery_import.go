package sim

import (
	"bytes"

	"sqsd/model"
	"sqsd/node/backup"
	"sqsd/node/queue"
)

// restorable has the messages of the backups that the operator may import after a disaster. Their IDs do not identify them: a message can
// be in two backups, and twice in one after a recovery. The key is therefore the transfer that restores the message.
type restorable map[string]*model.BackupMessage

func transferKey(t *queue.Transfer) string {
	return string(queue.AppendCommand(nil, &queue.AcceptCommand{Transfers: []queue.Transfer{*t}}))
}

// add adds the messages of a backup that has been checked. file may be nil.
func (r restorable) add(file []byte) {
	content, _ := readBackup(file)
	_, _ = backup.Read(bytes.NewReader(file), backup.Visitor{Message: func(m *queue.BackupMessage) error {
		t, err := m.Transfer()
		if key := transferKey(&t); r[key] == nil {
			r[key] = &content.Messages[0]
		}
		content.Messages = content.Messages[1:]
		return err
	}})
}
