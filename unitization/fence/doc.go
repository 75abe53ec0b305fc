// Package fence gives the orders of a switchover (StoreOrders) to the members of stores: to close, catch up, become the primary,
// and open (rules 12 to 17 of ownership).
//
// A Driver is one way to control a member. Each of its calls is idempotent and carries a token. The member stores the token durably
// before it acts, and refuses lower ones (rule 15). Drivers are in subfolders: webhook. A Runner decides what an agent does with
// the order in force at one member, as a pure core: which call to make next, when to give a call up, and what to report.
// Order.Obeyed checks whether a member's answer fulfils an order.
//
// A member with a keeper gets its order as a Task, and the keeper calls a Database. Such a member also acts on the orders for other
// members (Order.At), and its steps may take longer than a call (ErrUnderWay).
//
// Invariants of the Runner:
//
//   - Only the order in force is carried out, and only answers to calls for it count. The answer to a call for another order is
//     dropped, whatever it says.
//   - An order counts as carried out only if the member's own answer shows it. Everything else is an error in the report, and the
//     call is repeated. An order is never given up, only replaced.
//   - A timeout limits each call, and at most one call is in progress whose answer would count. A new order cancels it.
//   - A report names only orders for the member itself.
//
// Rejected alternative: accepting every "200 OK". A proxy, an old version or a wrong URL gives this answer, too. So the answer must
// contain the requested token and state.
package fence
