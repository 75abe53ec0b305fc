// Package oracle judges a drill. Its input is a History of everything that was recorded, and its output a Verdict with every
// violation. It is pure, so tests can show that it finds planted violations.
//
// These are the rules:
//
//   - Removed: no request is sent to an endpoint more than Bounds.Removal after the endpoint was removed. The time of a request
//     is when the client's program made it. An endpoint counts as removed when a registry file is in place that does not contain
//     it, or contains it as Draining. The bound is the promise. The time that the change needs is measured separately.
//   - Starved: no client is without endpoints that existed. An endpoint exists while a registry lists it as Ready and its process
//     runs, both for at least Bounds.Settle. The rule is violated if a request fails because the client had no endpoint to choose
//     from, or if a client gets no successful answer from a service for Bounds.Starved after it sent a request.
//   - Lost: no acknowledged intent is lost. Each of the drill's writers writes one object again and again, one write at a time,
//     and every write that changes the spec raises its generation by one. So each acknowledged write must have a higher
//     generation than the one before. At the end, every server must show the object at the last acknowledged generation or above,
//     by at most the number of writes without an answer.
//   - Unequal: at the end, every holder has every feed at the same position with the same digest, and the relays of a center
//     render the same resources.
//   - Errors: the share of failed requests is below Bounds.ErrorRatio. Requests that were in flight at a killed process don't
//     count. These were sent to one of its endpoints, began before the process was gone (its exit status was collected, after the
//     kernel had closed its sockets), and ended after the signal was sent. A request that began later, before the client noticed
//     the closed connection, counts as an error with a cause of its own. Requests of a killed client have no result, and are
//     counted separately.
//   - Reach: every change of an endpoint arrives at every data plane that runs the whole time.
//   - Shop: the writes of browsers are in the journal of a service without a store. Each acknowledged write is there once, under
//     the shard of its key, and no refused write is there. Each write is by the cell that owned the shard. After a write of the next
//     owner, there is none of an earlier one.
//   - Speed: the bounds for an endpoint's change and for a new leader. The death of a leader is judged only while a majority of
//     the servers runs, since otherwise there can be no leader. Speed depends on the machine, so it is judged separately from the
//     promises.
//   - Steps: the expectations of every step are met.
//   - Seen: there was enough to judge. There were events of each kind, and clients could make most of their requests. (A machine
//     that stands still breaks no promise, but proves nothing either.) Without events, the verdict is no.
//
// A sale (History.Sale) has other rules, which docs/contributing/drill.md lists. Its overload and its bad release cause errors on purpose, so each
// rule applies to some periods of the story. A refusal or a timeout doesn't count if the machine stalled a process at that time.
//
// A story with real databases (History.Bank) has other rules too. They compare three independent sources: the clients' records of their
// transfers, the status of each switchover, and the data that the drill read from each member.
package oracle
