package metrics

// raft adds this member's Raft state.
func (s scrape) raft(from Cluster) {
	at := from.State()
	s.flag("raft_leader", "Whether this member leads the cluster.", at.Leads)
	s.flag("raft_has_leader", "Whether this member knows a leader.", at.Leader != "")
	if there, known := from.Quorum(); known {
		s.flag("raft_quorum_reachable", "Whether this member sees a quorum of voters.", there)
	}
	s.number("raft_term", "Raft's term.", at.Term)
	s.number("raft_commit_index", "Index of the last log entry known to be committed.", at.Committed)
	s.number("raft_applied_index", "Index of the last applied log entry.", at.Applied)
	s.number("raft_last_index", "Index of the last log entry.", at.Last)
	if at.Silent >= 0 {
		s.gauge("raft_last_contact_seconds", "Time since the last contact with the leader.", at.Silent.Seconds())
	}
	s.number("raft_members", "Members of the cluster.", uint64(at.Members))
	s.number("raft_voters", "Voting members.", uint64(at.Voters))
}
