package kv

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
)

func (s *server) reportVersion(context.Context, request) (int, string) {
	if s.fault == "wrong-version" {
		return http.StatusOK, "0.0.1"
	}
	return http.StatusOK, s.version
}

// health succeeds if the cluster has a leader and this instance has caught up with it.
func (s *server) health(ctx context.Context, _ request) (int, string) {
	status, text := retry(ctx, func() (int, string) { return s.forward(ctx, http.MethodGet, "/index", "") })
	if status != http.StatusOK {
		return status, text
	}
	index, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return outcome(err)
	}
	status, text = retry(ctx, func() (int, string) {
		if applied := s.raft.AppliedIndex(); applied < index {
			return outcome(fmt.Errorf("%d entries behind the leader", index-applied))
		}
		return outcome(nil)
	})
	now := time.Now()
	if status == http.StatusOK && (s.fault == "never-healthy" || s.fault == "sickens" && now.Sub(s.firstHealthy()) > s.delay) {
		return outcome(errors.New("this build has the fault " + s.fault))
	}
	return status, text
}

// ready is the load balancer's health check. It also fails while the instance is drained.
func (s *server) ready(ctx context.Context, r request) (int, string) {
	if _, err := os.Stat(s.drainFile()); err == nil {
		return outcome(errors.New("drained"))
	}
	return s.health(ctx, r)
}

func (s *server) leads(context.Context, request) (int, string) {
	return outcome(s.raft.VerifyLeader().Error())
}

// transfer succeeds once another instance leads, or at once if there is no other.
func (s *server) transfer(ctx context.Context, _ request) (int, string) {
	return retry(ctx, func() (int, string) {
		if s.raft.State() == raft.Leader && len(s.peers) > 1 {
			if err := s.raft.LeadershipTransfer().Error(); err != nil {
				return outcome(err)
			}
		}
		if _, leader := s.raft.LeaderWithID(); len(s.peers) > 1 && (leader == "" || string(leader) == s.address) {
			return outcome(errors.New("no other instance leads"))
		}
		return outcome(nil)
	})
}
