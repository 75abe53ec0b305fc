// Package controller does the work that only the leader does. It moves switchovers from step to step, and closes the
// sessions of relays and agents that are gone. Its context ends with the leadership.
//
// The controller only proposes commands. The replicated state machine checks each of them again, and agents act on
// committed intent only (rule 14 of ownership). So the controller of a deposed leader can do no harm.
//
// The controller adds time to the state machine:
//
//   - It waits until permits have ended, on its own clock, counted from when it saw the freeze in its own term. A new leader
//     waits in full again (rule 5 of ownership).
//   - It gives reachable data planes time to learn of new cells before a freeze (rule 19 of ownership), and time to follow
//     after the stores have opened.
//   - It turns the agents' reports into commands.
//
// A planned switchover waits before its freeze, while writes go on, for everything that would prolong the freeze. A
// relay that has just started can't acknowledge a freeze for T (rule 6 of ownership). The session of an unreachable
// relay is closed, and removed when its permits have ended. Only a relay that is lost between the approval and its
// acknowledgement prolongs the freeze: by three seconds until it counts as lost, and then by T.
//
// A disaster switchover freezes at once, because its wait for permits starts with the freeze. It never waits for the
// relays of the centers that it leaves to be prepared.
//
// The controller accepts an agent's reports only for the store members that this agent drives, whatever its feed
// contains.
//
// It copies the keepers' measurements into the status of switchovers, also of ended ones. One command has all that changed in a round.
//
// The controller also expires clusters (rule 11 of intent). Every two seconds it asks all servers which clusters they
// hear. It proposes that a cluster has expired if, for several rounds, a majority of the voters reports that they
// listened for the cluster's keepFor and heard nothing, and no server reports otherwise. A server that doesn't answer
// counts for neither side. The servers measure the silence on their monotonic clocks, and only while they listen
// without a break. So a new leader starts from their answers, and has to wait only for those rounds. Only a fresh
// sign of life revives a cluster. The Estate can stop withdrawals, or limit their number; the controller then holds
// back all of them or none.
//
// The functions next and expiryTracker.decide are pure: they take the state, the time and the reports, and return
// what to propose.
package controller
