package redis

import "context"

// helloChannel has one subscriber for each Sentinel that watches an instance.
const helloChannel = "__sentinel__:hello"

// alone reports whether the instance belongs to no group with replicas, as after the installation of its package.
// It then has no role to hand over. A primary that has lost its replicas is not alone: it keeps their backlog, and
// Sentinel remembers them.
func (s *server) alone(ctx context.Context) bool {
	if !s.state.leads() || s.state["repl_backlog_active"] != "0" || s.state["cluster_enabled"] == "1" || s.in.Getenv("MASTER_NAME") != "" {
		return false
	}
	ctx, cancel := s.in.Request(ctx)
	defer cancel()
	sentinels, err := s.subscribers(ctx, helloChannel)
	if err != nil || sentinels > 1 {
		return false
	}
	if sentinels == 0 {
		return true
	}
	g, err := s.findGroup(ctx)
	if err != nil {
		return false
	}
	state, err := g.state(ctx)
	return err == nil && state.watchesOne()
}

// watchesOne reports whether Sentinel has asked a group's primary, and knows neither a replica nor another Sentinel.
func (f fields) watchesOne() bool {
	return f["runid"] != "" && f["num-slaves"] == "0" && f["num-other-sentinels"] == "0"
}
