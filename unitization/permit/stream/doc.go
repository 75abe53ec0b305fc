// Package stream carries permits between processes. It implements the gRPC service Permits with package permit.
//
//	guard, store ──Hold──▶ Server over permit.Hop ◀─Granted, Closed─▶ Client ──Hold──▶ Server over Root ──▶ Authority
//	  Client                    relay, agent                                             federation server
//
// A [Client] is the holder's end of a stream. It sends a request once a second, and at once after a hint, after a call of Ask, or
// when its holder has something to acknowledge. Only one request is in progress on a stream. The client uses the most preferred peer
// that answers. If a peer fails, sends an invalid answer, or does not answer within Timeout, the client searches: it adds one peer
// after the other without waiting for silent ones, retries each after 20 to 150 ms, and takes the first answer. The overdue
// answer counts too, so a permit of 5 s outlasts a round trip of 2 s.
//
// The client returns to a preferred peer only after that peer has given a permit. If a peer
// answers without a right, as a relay without connection does, the client stays with it for some time, longer each time. Otherwise
// the loss of the quorum would cause a storm of connections.
//
// A [Server] serves any [Grantor]: a permit.Hop in relays and agents, a [Root] in federation servers. One goroutine of each stream
// receives, and the goroutine of the gRPC handler sends everything.
//
// A [Root] answers relays and agents from the intent. Each answer uses a linearizable read that began after the request had
// arrived. Requests that arrive during a read wait for the next one, which serves them all. The session must be in the state that
// was read, with the same fields, and not closed. If the log does not contain it yet, the Root proposes it before the first answer.
// Many acknowledgements share one log entry. When the content of permits changes, every stream gets a hint. A hint carries no data,
// so a lost or false one costs time, but never safety.
//
// Every process here may hang, send invalid data or die. Package permit keeps writes safe nevertheless, since each holder counts
// the time of a permit from its own request.
package stream
