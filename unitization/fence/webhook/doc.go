// Package webhook controls a store's member by HTTP. Each call is a POST of one JSON object, which is answered by another.
//
//	POST <url>
//	{"action":"Fence","store":"orders-rz01","member":"hz-a","token":"4294967301","switchover":"<uid>","step":1,
//	 "position":{"epoch":"0","index":"0"}}
//
//	200 {"token":"4294967301","position":{"epoch":"1","index":"8123"},"state":"Closed","primary":true}
//	409 {"error":"..."}  the member has stored a higher token
//	401 or 403           the caller's client certificate or bearer token is missing or wrong
//	any other status     not carried out; the body may say why
//
// The actions are those of package fence: Fence, CatchUp, Promote, Open, Unfence, Status. Numbers of 64 bits are decimal strings,
// since JSON readers disagree above 2^53. The package contains both ends: New creates the driver for an agent, and NewAuthenticatedHandler
// serves members that are written in Go. Both are strict. An unknown field, a second object, a body above 64 KiB or a number that
// is not canonical makes an answer invalid (fence.ErrGarbage) and a request bad (400). Redirects are not followed: an order goes
// only to the declared member.
//
// A member may report its time without writes and its lost writes: see Measurer. The agent asks for them in a separate
// call of Status with the header "Pentad-Measure: 1". Only the answer to that call may have the field "moves".
//
// Before a member acts on a token, it must store the highest token that it has received durably, within its own replicated data. It
// must answer lower ones with 409. Otherwise it is not fenced (rule 15 of ownership).
package webhook
