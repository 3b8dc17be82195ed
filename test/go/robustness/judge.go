// The verdict. A history passes if there is enough in it, if the validator accepts it, and if the validator refuses it
// once a read or a watch in it is falsified.
package main

import (
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
	"go.uber.org/zap"
)

type validator func(*zap.Logger) validate.RobustnessResult

func judge(mix traffic.Traffic, reports []report.ClientReport) error {
	revisions := revisionsOf(reports)
	expired := expiries(callsOf(reports), revisions)
	reports = append(reports, expired)
	calls := callsOf(reports)
	log, made, err := deriveLog(calls, revisions)
	if err != nil {
		return err
	}
	dropLost(reports, made)
	delayCalls(reports, made)
	config := validate.Config{ExpectRevisionUnique: mix.ExpectUniqueRevision()}
	check := func(logger *zap.Logger) validate.RobustnessResult {
		return validate.ValidateAndReturnVisualize(logger, config, reports, log, *timeout)
	}
	summary, tooLittle := summarize(calls, reports, len(expired.KeyValue))
	fmt.Println(summary)
	// A timeout is an error too.
	if err := errors.Join(tooLittle, check(zap.NewExample(zap.IncreaseLevel(zap.ErrorLevel))).Error()); err != nil {
		return err
	}
	return errors.Join(falsifyRead(calls, check), falsifyWatch(reports, check))
}

// Returns an error if too little has succeeded, because a history of failed requests is always valid.
func summarize(calls []call, reports []report.ClientReport, expired int) (string, error) {
	var reads, writes, unanswered, compactions, events int
	for _, c := range calls {
		switch {
		case c.isUnansweredWrite():
			unanswered++
		case !c.isAnswered():
		case c.request.IsRead():
			reads++
		case c.response.Txn != nil:
			writes++
		case c.response.Compact != nil:
			compactions++
		}
	}
	for _, r := range reports {
		events += r.WatchEventCount()
	}
	summary := fmt.Sprintf("%d reads, %d writes, %d unanswered writes, %d events, %d compactions, %d expiries",
		reads, writes, unanswered, events, compactions, expired)
	if min(reads, writes, events) < 100 || min(compactions, expired) < 2 {
		return summary, errors.New("too little traffic has succeeded")
	}
	return summary, nil
}

// Makes a value look older to the first read that found one.
func falsifyRead(calls []call, check validator) error {
	for _, c := range calls {
		if c.response.Range == nil || len(c.response.Range.KVs) == 0 || c.request.Range.Revision != 0 {
			continue
		}
		found := &c.response.Range.KVs[0]
		found.ModRevision--
		defer func() { found.ModRevision++ }()
		if check(zap.NewNop()).Linearization.Status == validate.Failure {
			return nil
		}
		break
	}
	return errors.New("the validator has not refused a falsified read")
}

// Gives a watch an event with the wrong previous value.
func falsifyWatch(reports []report.ClientReport, check validator) error {
	previous := firstPreviousValue(reports)
	if previous != nil {
		previous.ModRevision--
		defer func() { previous.ModRevision++ }()
	}
	if check(zap.NewNop()).Watch.Status != validate.Failure {
		return errors.New("the validator has not refused a falsified event")
	}
	return nil
}

func firstPreviousValue(reports []report.ClientReport) *model.ValueRevision {
	for _, r := range reports {
		for _, watch := range r.Watch {
			for _, response := range watch.Responses {
				if i := slices.IndexFunc(response.Events, func(e model.WatchEvent) bool { return e.PrevValue != nil }); i >= 0 {
					return response.Events[i].PrevValue
				}
			}
		}
	}
	return nil
}
