package metrics

// raft adds this member's Raft state.
func (s scrape) raft(from Cluster) {
	at := from.State()
	s.flag("raft_leader", "Whether this member leads the cluster.", at.Leads)
	s.flag("raft_has_leader", "Whether this member knows a leader.", at.Leader != "")
	if there, known := from.Quorum(); known {
		s.flag("raft_quorum_reachable", "Whether enough voters answer to write, as this member sees it.", there)
	}
	s.number("raft_term", "Raft's term.", at.Term)
	s.number("raft_commit_index", "Last entry of the log that is known to be committed.", at.Committed)
	s.number("raft_applied_index", "Last entry of the log that is applied.", at.Applied)
	s.number("raft_last_index", "Last entry of the log.", at.Last)
	if at.Silent >= 0 {
		s.gauge("raft_last_contact_seconds", "Time since the leader was in contact.", at.Silent.Seconds())
	}
	s.number("raft_members", "Members of the cluster.", uint64(at.Members))
	s.number("raft_voters", "Members that vote.", uint64(at.Voters))
}
