package admincmd

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	"sqsd/cmd/sqsd/internal/backupfile"
	"sqsd/node/backup"
	"sqsd/node/queue"
	"sqsd/wire"
)

// checkLegacy fails unless a node of release 0.5.0 or earlier would do what the flags ask for. It always overwrites settings, which is
// harmless if they equal the file's.
func (i *importCommand) checkLegacy(file rereadable) error {
	if i.choice.RestartRetention {
		return errors.New("the server is too old for --restart-retention: upgrade it")
	}
	if i.choice.OverwriteSettings {
		fmt.Fprintln(i.cmd.ErrOrStderr(), "warning: the server is too old to list the settings that it overwrites")
		return nil
	}

	saved := definitions{}
	if err := file(saved.read); err != nil {
		return fmt.Errorf("%s: %w; nothing was imported", i.name, err)
	}
	if err := i.compareDefinitions(saved); err != nil {
		return fmt.Errorf("the server is too old to keep existing settings, and %w; nothing was imported: use an upgraded node, "+
			"or pass --overwrite-settings, which can expire messages and bring back withdrawn access", err)
	}
	return nil
}

// compareDefinitions fails if a selected queue or topic exists with other settings.
func (i *importCommand) compareDefinitions(saved definitions) error {
	current := definitions{}
	resp, err := i.admin.Request(i.cmd.Context(), http.MethodGet, "/archive?only=queues&sends=true&extended=true", nil)
	if err == nil {
		defer resp.Body.Close()
		err = current.read(resp.Body)
	}
	if err != nil {
		return fmt.Errorf("they cannot be read (%w)", err)
	}

	named := slices.Clone(i.choice.Queues)
	for _, topic := range i.choice.Topics {
		named = append(named, wire.Topic(topic).Key())
	}

	var differing []string
	for _, key := range slices.Sorted(maps.Keys(current)) {
		if saved[key] != nil && !slices.Equal(saved[key], current[key]) && (len(named) == 0 || slices.Contains(named, key)) {
			differing = append(differing, wire.ResourceOf(key).String())
		}
	}

	if len(differing) > 0 {
		return fmt.Errorf("those of %s differ from the file's", strings.Join(differing, ", "))
	}
	return nil
}

// definitions has the settings in a backup as text, by the key of their queue or topic.
type definitions map[string][]string

func (d definitions) read(in io.Reader) error {
	add := func(of wire.Resource, settings ...any) error {
		d[of.Key()] = append(d[of.Key()], fmt.Sprintf("%q", settings))
		return nil
	}

	_, err := backupfile.Read(in, backup.Visitor{
		Queue: func(q *queue.BackupQueue) error { return add(wire.Queue(q.Name), q.Attributes, q.Tags) },
		Topic: func(t *queue.BackupTopic) error { return add(wire.Topic(t.Name), t.Attributes, t.Tags) },
		Subscription: func(s *queue.BackupSubscription) error {
			return add(wire.Topic(s.Topic), s.ID, s.Endpoint, s.Attributes)
		},
	})
	return err
}

// skipPlan checks what it can for a node of release 0.3.0 or earlier.
func (i *importCommand) skipPlan() error {
	if i.choice.DryRun || i.choice.Replace {
		return errors.New("the server is too old for --dry-run and --replace: upgrade it")
	}

	for _, m := range i.lacks.Shards {
		if slices.Contains(i.choice.Shards, m.Shard) {
			return fmt.Errorf("%s lacks shard %d: use a backup from before the shard was lost; nothing was imported", i.name, m.Shard)
		}
	}
	return nil
}
