package verify

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/payonce/payonce/internal/doctor"
	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/version"
)

// Status is how a step ended.
type Status string

// The statuses of a step.
const (
	Passed Status = "passed"
	Failed Status = "failed"
	// NotChecked means that the step could not be performed in this run or with this account, although payonce relies
	// on the behavior that it tests.
	NotChecked Status = "not checked"
	// NotApplicable means that there is nothing to check, such as a call that the provider does not have.
	NotApplicable Status = "not applicable"
)

// Report is the result of a run. Its JSON is meant for a public bug report, so it has only payonce's own fixed
// texts and the provider's codes and request IDs.
type Report struct {
	Payonce  version.Info `json:"payonce"`
	Provider string       `json:"provider"`
	Method   string       `json:"method,omitempty"`
	Live     bool         `json:"live"`
	// Interrupted means that the run was interrupted, so some steps are missing.
	Interrupted bool   `json:"interrupted,omitempty"`
	Steps       []Step `json:"steps"`
}

// Has reports whether a step ended with this status.
func (r Report) Has(status Status) bool {
	return slices.ContainsFunc(r.Steps, func(step Step) bool { return step.Status == status })
}

// Summarize says in one line what needs attention.
func (r Report) Summarize() string {
	var passes int
	var failures, warnings, unchecked []string
	for _, step := range r.Steps {
		switch {
		case step.Status == Failed:
			failures = append(failures, step.Name)
			continue
		case step.Status == Passed:
			passes++
		case step.Status == NotChecked && step.Summary != dependsOnEarlier.Summary:
			unchecked = append(unchecked, step.Name)
		}
		if len(step.Problems) > 0 {
			warnings = append(warnings, step.Name)
		}
	}
	summary := fmt.Sprintf("Steps passed: %d.", passes)
	add := func(label string, names []string) {
		if len(names) > 0 {
			summary += " " + label + ": " + strings.Join(names, ", ") + "."
		}
	}
	add("Failed", failures)
	add("Not checked", unchecked)
	add("Warnings", warnings)
	return summary
}

// Step is the result of one step.
type Step struct {
	Name   string `json:"name"`
	Status Status `json:"status"`
	// Summary is part of the public JSON, so it must not quote the settings or a response.
	Summary  string    `json:"summary"`
	Problems []Problem `json:"problems,omitempty"`
}

// Problem is one cause of a step's failure. On a step that did not fail, it is a warning.
type Problem struct {
	// Finding is set if payonce doctor reports the problem too.
	Finding doctor.Code `json:"finding,omitempty"`
	// Code is the provider's error code, and RequestID is the provider's ID of the request.
	Code      string `json:"provider_code,omitempty"`
	RequestID string `json:"request_id,omitempty"`
	// Detail says what went wrong, and Do says how to fix it. They are left out of the public JSON, because they may
	// name accounts and addresses, or quote the provider.
	Detail string `json:"-"`
	Do     string `json:"-"`
}

func passed(format string, args ...any) Step {
	return Step{Status: Passed, Summary: fmt.Sprintf(format, args...)}
}

func notChecked(reason string) Step { return Step{Status: NotChecked, Summary: reason} }

func notApplicable(reason string) Step { return Step{Status: NotApplicable, Summary: reason} }

func failed(summary string, problems ...Problem) Step {
	return Step{Status: Failed, Summary: summary, Problems: problems}
}

// failedWith builds a failed step from an error of the server or the database.
func failedWith(summary string, err error) Step {
	problem := Problem{Detail: err.Error()}
	if refusal, ok := errors.AsType[*apiError](err); ok {
		problem.Code = refusal.ProviderCode
	}
	return failed(summary, problem)
}

// failedToSend describes a request for a charge or refund that got an error. Only payonce's own rejection shows that no
// money has moved.
func failedToSend(what string, err error) Step {
	refusal, ok := errors.AsType[*apiError](err)
	isRejected := ok && refusal.Code != "" && refusal.Retry != httpserver.RetrySameKey
	if isRejected || hasCode(err, "provider_rejected") || hasCode(err, "provider_unavailable") {
		return failedWith("the "+what+" was not accepted", err)
	}
	return failedWith("the result of the "+what+" is unknown", err)
}

// describeResult turns an unexpected response from the provider into a Problem, with the given advice.
func describeResult(result psp.Response, do string) Problem {
	detail := "the outcome is " + result.Verdict.String() + " " + result.Message
	if result.Err != nil {
		detail += " " + result.Err.Error()
	}
	return Problem{Code: result.Code, RequestID: result.RequestID, Detail: strings.TrimSpace(detail), Do: do}
}

// dependsOnEarlier is the result of a step that cannot run, because an earlier step did not succeed.
var dependsOnEarlier = notChecked("it depends on an earlier step")

const reportIt = "run the command with --report, and attach the file to a bug report"
