package driver

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model/manifest"
)

// This file runs the client checks of an instance, slowly enough that they are no load and use up no client's share of a rate limit.

const (
	// attemptsAtOnce limits the connections that the checks have open.
	attemptsAtOnce = 8
	// requestGap is the time between the starts of two HTTP requests. Rate limits mostly allow ten in a second.
	requestGap = 125 * time.Millisecond
	// limitPause is the time after which a rate limit of one request in a second admits the next.
	limitPause = 1100 * time.Millisecond
	// maxVainRepeats ends the repetitions if so many in a row are turned away again, as by a back end that is down.
	maxVainRepeats = 2
)

// RunAttempts runs the selected attempts. The logins go one by one, and end at the first refusal.
func (in *Instance) RunAttempts(ctx context.Context, attempts []Attempt, selection manifest.CheckSelection) manifest.CheckList {
	began := time.Now()
	attempts = in.selected(attempts, selection)
	checks := make(manifest.CheckList, len(attempts))
	var others errgroup.Group
	others.SetLimit(attemptsAtOnce)
	var refusal string
	var lastRequest *webRequest
	for i, a := range attempts {
		if a.request != nil && a.request != lastRequest {
			if lastRequest != nil {
				sleep.For(ctx, requestGap)
			}
			lastRequest = a.request
		}
		switch {
		case a.Try == nil:
			checks[i] = a.ClientCheck
		case !a.Login:
			others.Go(func() error {
				checks[i] = in.runAttempt(ctx, a)
				return nil
			})
		case refusal != "":
			checks[i] = manifest.ClientCheck{Step: a.Step, Target: a.Target, Result: manifest.CheckRefused, Detail: refusal, Optional: true}
		default:
			checks[i] = in.runAttempt(ctx, a)
			if checks[i].Result == manifest.CheckRefused {
				refusal = checks[i].Detail
			}
		}
	}
	others.Wait() // the results are in checks
	in.repeatTurnedAway(ctx, attempts, checks, began.Add(2*in.RequestLimit()))
	return checks
}

// repeatTurnedAway sends each request again that a rate limit may have turned away, alone and after a pause. It begins none after
// end: the member asks again for the checks that have not passed.
func (in *Instance) repeatTurnedAway(ctx context.Context, attempts []Attempt, checks manifest.CheckList, end time.Time) {
	var repeated *webRequest
	vain := 0
	for i, a := range attempts {
		if a.request == nil || checks[i].Result != manifest.CheckUnreached {
			continue
		}
		if a.request == repeated { // a further judge of the same answer
			checks[i] = in.runAttempt(ctx, a)
			continue
		}
		if !a.request.turnedAway() {
			continue
		}
		if vain == maxVainRepeats || time.Now().After(end) || !sleep.For(ctx, limitPause) {
			return
		}
		repeated = a.request
		repeated.forget()
		checks[i] = in.runAttempt(ctx, a)
		if repeated.turnedAway() {
			vain++
		} else {
			vain = 0
		}
	}
}

func (in *Instance) runAttempt(ctx context.Context, a Attempt) manifest.ClientCheck {
	ctx, cancel := in.Request(ctx)
	defer cancel()
	c := a.ClientCheck
	err := a.Try(ctx)
	if err == nil || errors.Is(err, ErrPassedCostly) {
		c.Result = manifest.CheckPassed
		c.Costly = c.Costly || err != nil
		if a.Crash != nil {
			c.LastCrash = a.Crash()
		}
		return c
	}
	c.Result = manifest.CheckFailed
	if v, marked := errors.AsType[verdict](err); marked {
		c.Result = v.result
	}
	c.Detail = fmt.Sprintf("%.300s", in.message(err))
	switch {
	case c.Result == manifest.CheckUntried:
		c.Optional = c.Optional || errors.Is(err, ErrFollower)
	case c.Result == manifest.CheckRefused:
		c.Optional = false
		c.Remedy = in.refusalRemedy()
	case in.isFull(err):
		c.Result = manifest.CheckUnreached
		c.Full = true
	case ctx.Err() != nil:
		c.Detail = fmt.Sprintf("no answer within %v", in.RequestLimit())
	}
	return c
}
