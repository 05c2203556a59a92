package outbox

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/i18n"
)

// caseOpened is the kind of the event that tells a merchant of a new case.
const caseOpened = "case_opened"

// openedCase is the payload of a caseOpened event, with facts for programs and advice for people.
type openedCase struct {
	ID         int64          `json:"case_id"`
	Kind       string         `json:"kind"`
	OrderID    string         `json:"order_id"`
	ChargeID   string         `json:"charge_id,omitempty"`
	Provider   string         `json:"provider,omitempty"`
	Currency   string         `json:"currency,omitempty"`
	Detail     map[string]any `json:"detail"`
	OpenedAt   time.Time      `json:"opened_at"`
	ResolvedAt *time.Time     `json:"resolved_at,omitempty"`
	// Action is empty once the case is resolved.
	Action casetext.Action `json:"action,omitempty"`
	// Due is the deadline, or zero if there is none.
	Due     time.Time       `json:"due,omitzero"`
	English casetext.Advice `json:"en"`
	Chinese casetext.Advice `json:"zh"`
}

// mayChange is appended when the advised action cannot be undone, such as repaying the buyer or freeing stock. A
// person may read the webhook days later, when the advice is out of date.
var mayChange = i18n.Text{" Read this case in payonce again before you act: its advice changes with the order.", "操作前请在 payonce 中重新查看本事项：处理办法会随订单状态变化。"}

// addAdvice builds the payload of a caseOpened event. It takes the case's stored facts, and adds texts in English and
// Chinese that say what happened and what to do.
func addAdvice(facts json.RawMessage) (json.RawMessage, error) {
	var c struct {
		openedCase

		State *casetext.State `json:"state"`
	}
	decoder := json.NewDecoder(bytes.NewReader(facts))
	decoder.UseNumber() // float64 could round amounts
	if err := decoder.Decode(&c); err != nil {
		return nil, fmt.Errorf("read the facts of a case: %w", err)
	}
	if c.State != nil && c.State.Action == casetext.RefundExtra {
		c.State.Action = casetext.RefundAtProvider // the reader may have no console with a refund button
	}
	about := casetext.Case{Kind: c.Kind, OrderID: c.OrderID, Currency: c.Currency, Provider: c.Provider, Detail: c.Detail, State: c.State, Resolved: c.ResolvedAt != nil}
	for language, advice := range map[i18n.Language]*casetext.Advice{i18n.English: &c.English, i18n.Chinese: &c.Chinese} {
		*advice = casetext.Describe(i18n.Locale{Language: language}, about)
		if advice.Action.IsIrreversible() {
			advice.ToDo += mayChange[language]
		}
		c.Due, advice.Due = advice.Due, time.Time{}
		c.Action, advice.Action = advice.Action, ""
	}
	payload, err := json.Marshal(c.openedCase)
	if err != nil {
		return nil, fmt.Errorf("encode the event of a case: %w", err)
	}
	return payload, nil
}
