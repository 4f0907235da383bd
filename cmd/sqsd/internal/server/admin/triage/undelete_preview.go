package triage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"sqsd/wire"
	"sqsd/wire/units"
)

// KeptQuery selects the kept messages that were deleted in the period, match the text and have one of the IDs.
type KeptQuery struct {
	Period `json:",inline"`
	Find   string   `json:"find,omitzero"`
	IDs    []string `json:"ids,omitempty"`
}

func (q KeptQuery) filter() (Filter, *wire.Error) {
	f, err := NewFilter(q.Find, q.IDs, "")
	if err == nil && f.IsEmpty() && q.IsEmpty() {
		return f, invalid("Select the messages to restore by a range of time, a search text or their IDs.")
	}
	return f, cmp.Or(err, q.check())
}

// selects is a cheaper [Filter.Match].
func (f Filter) selects(m *wire.PeekedMessage) bool {
	if f.IsEmpty() {
		return true
	}
	_, ok := f.Match(m)
	return ok
}

// Preview describes what an undelete would restore. Its size does not depend on the number of messages.
type Preview struct {
	Count int       `json:"count"`
	First time.Time `json:"firstDeleted,omitzero"`
	Last  time.Time `json:"lastDeleted,omitzero"`
	// Deleters has the consumers that deleted most, in that order. ByOthers counts the messages of the remaining ones.
	Deleters []Deletes `json:"deleters"`
	ByOthers int       `json:"byOthers,omitzero"`
	Examples []Entry   `json:"examples"` // the first messages
	// TooOld counts the selected messages that are older than the queue's retention period, which it refuses.
	TooOld   int      `json:"tooOld,omitzero"`
	Cautions []string `json:"cautions"`
	// Missing lists the IDs of the query that no kept message of its period has.
	Missing []string `json:"missing"`
	// More is set if the deadline has ended the scan, so that later messages may match too.
	More bool `json:"more"`
	// Selection is what to pass to [Do.Undelete] once the user has confirmed.
	Selection KeptSelection `json:"selection"`

	evicted       wire.Time // see wire.PeekResponse.EvictedThrough
	undecryptable int
	deletes       map[Deleter]int
	oldest        time.Time // the earliest start of a retention period
}

// Deletes counts the selected messages of one consumer.
type Deletes struct {
	Deleter `json:",inline"`
	Count   int `json:"count"`
}

// Limits of a preview.
const (
	maxExamples        = 5
	maxShownDeleters   = 20
	maxCountedDeleters = 10_000
)

// PreviewUndelete evaluates a query. now is the server's time, and deadline may be zero.
func (do Do) PreviewUndelete(queue Keeper, q KeptQuery, now, deadline time.Time) (*Preview, *wire.Error) {
	f, err := q.filter()
	if err != nil {
		return nil, err
	}

	p := &Preview{Selection: KeptSelection{KeptQuery: q}, deletes: map[Deleter]int{}}
	retention := queue.retention()
	unseen := maps.Clone(f.ids)
	var unsearched time.Time
	for m, err := range p.notingEvictions(do.PeekDeleted(queue.Name, q.Period)).scan(0, wire.MaxPeekResults) {
		if err != nil {
			return nil, err.(*wire.Error)
		}
		p.More = !deadline.IsZero() && time.Now().After(deadline)
		if p.More {
			break
		}

		if m.Undecryptable && f.text != "" {
			unsearched, _ = DeletionOf(&m.Message)
		}
		if f.selects(m) {
			p.add(f, m, now, retention)
		}
		if len(unseen) > 0 {
			delete(unseen, m.Message.MessageID)
			delete(unseen, publishedIDOf(m))
		}
	}

	if !unsearched.IsZero() { // it could match when its key is back, and would be restored without a preview
		return nil, invalid("A message that was deleted at %s cannot be decrypted, so it cannot be searched. "+
			"Add its key, start the range later, or select without a search text.", FormatTime(unsearched))
	}
	if !p.More {
		p.Missing = slices.Sorted(maps.Keys(unseen))
	}
	p.rankDeleters()
	p.addCautions(queue)
	return p, nil
}

// notingEvictions returns a peek that tells the preview whether its period is incomplete.
func (p *Preview) notingEvictions(peek Peek) Peek {
	return func(after uint64, limit int32) (*wire.PeekResponse, error) {
		page, err := peek(after, limit)
		if err == nil {
			p.evicted = page.EvictedThrough
		}
		return page, err
	}
}

func (p *Preview) add(f Filter, m *wire.PeekedMessage, now time.Time, retention time.Duration) {
	at, by := DeletionOf(&m.Message)
	if p.Count == 0 {
		p.First = at
		p.Selection.After = m.Position - 1
	}
	p.Count++
	p.Last = at
	p.Selection.Through = m.Position

	if p.deletes[by] > 0 || len(p.deletes) < maxCountedDeleters {
		p.deletes[by.clone()]++
	}
	if len(p.Examples) < maxExamples {
		match, _ := f.Match(m)
		if match.Excerpt.Field == "system attribute" {
			match, _ = Filter{}.Match(m) // the match would be the same in each example
		}
		ref := wire.MessageRef{Position: m.Position, ID: strings.Clone(m.Message.MessageID)}
		p.Examples = append(p.Examples, Entry{MessageRef: ref, State: m.State, Excerpt: match.Excerpt})
	}

	if m.Undecryptable {
		p.undecryptable++
	}

	millis, _ := m.Message.RetentionStart()
	start := time.UnixMilli(int64(millis))
	if retention > 0 && now.Sub(start) >= retention {
		p.TooOld++
	} else if p.oldest.IsZero() || start.Before(p.oldest) {
		p.oldest = start
	}
}

func (p *Preview) rankDeleters() {
	for by, count := range p.deletes {
		p.Deleters = append(p.Deleters, Deletes{by, count})
	}
	slices.SortFunc(p.Deleters, func(a, b Deletes) int { return cmp.Or(b.Count-a.Count, strings.Compare(a.String(), b.String())) })
	p.Deleters = p.Deleters[:min(len(p.Deleters), maxShownDeleters)]

	p.ByOthers = p.Count
	for _, d := range p.Deleters {
		p.ByOthers -= d.Count
	}
}

func (p *Preview) addCautions(queue Keeper) {
	if p.evicted != 0 {
		p.Cautions = append(p.Cautions, fmt.Sprintf(
			"Messages that were deleted up to %s were erased early to free space, and cannot be restored.",
			FormatTime(time.UnixMilli(int64(p.evicted)))))
	}
	if p.Count == 0 {
		return
	}

	age := "Restored messages keep their age, so they can expire soon and raise the alert SqsdOldMessages."
	if retention := queue.retention(); retention > 0 && !p.oldest.IsZero() {
		age = fmt.Sprintf("Restored messages keep their age: the oldest expires at %s, and they can raise the alert SqsdOldMessages.",
			p.oldest.Add(retention).UTC().Format(time.RFC3339))
	}
	p.Cautions = append(p.Cautions, age, "They keep their IDs, so a consumer that remembers the IDs of processed messages will skip them.")

	if p.TooOld > 0 {
		p.Cautions = append(p.Cautions, fmt.Sprintf("The queue's retention period of %s has ended for %s. Raise MessageRetentionPeriod first.",
			units.FormatDuration(queue.retention()), english.Plural(p.TooOld, "message", "")))
	}
	if p.undecryptable > 0 {
		p.Cautions = append(p.Cautions, fmt.Sprintf("This node lacks the encryption key of %s. Consumers get none of those until it is back.",
			english.Plural(p.undecryptable, "message", "")))
	}
	if queue.NeedsPause() {
		p.Cautions = append(p.Cautions, "A FIFO queue must be paused first, so that its consumers get the messages in order.")
	}
}
